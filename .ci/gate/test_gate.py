"""Runs the gate in a small project, whose Cargo, linters and test programs are shell scripts."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from second_try import CHECKS_DATA, SECOND_TRIES_MAX

HERE = Path(__file__).resolve().parent

# A test program. The beginning of a test's name says how it behaves, and `runs` records each start and end.
PROGRAM = f"""
if [ "$1" = --list ]; then [ -n "$3" ] || sed 's/$/: test/' "$0.names"; exit; fi
name=$2
echo "start $name" >>runs
trap 'echo "end $name" >>runs' EXIT
try=$(grep -cx "start $name" runs)
panic() {{
    printf "thread '%s' (7) panicked at a.rs:1:2:\\n%s\\n" "$name" "$1"
    echo 'note: run with `RUST_BACKTRACE=1`'
    seq 5000
    exit 101
}}
leave_node() {{ setsid sh -c 'env -i sleep 600 & echo $! >node.new; mv node.new node; wait' & until [ -e node ]; do sleep 0.05; done; }}
case ${{name##*::}} in
flaky*) [ "$try" = 2 ] || panic 'the first try is wrong' ;;
writer*) echo '{CHECKS_DATA}'; [ "$try" = 2 ] || panic 'a write is lost' ;;
fails*) panic 'it is always wrong' ;;
wordy*) panic "the claim $(seq 5000) the cause" ;;
crashes*) leave_node; echo 'stack overflow'; kill -ABRT $$ ;;
exits*) exit 0 ;;
listens*) readlink /proc/self/ns/net >network ;;
hangs*) leave_node; echo 'waiting for a leader'; echo 1000 >clock.new; mv clock.new clock; sleep 600 ;;
overruns*) echo 6000 >clock.new; mv clock.new clock; sleep 600 ;;
esac
echo 'test result: ok. 1 passed; 0 failed; 0 ignored'
"""

# Fails for the subcommands for which there is a file `broken-NAME`.
CARGO = """
if [ -e "broken-$1" ]; then printf 'Compiling\\nerror: %s is broken\\n' "$1" >&2; exit 101; fi
case "$*" in *--no-run*) cat messages ;; esac
"""

# Starts the gate with a clock that jumps ahead by the seconds in the file `clock`, so that no test waits for a limit.
START = """
import pathlib, sys, time
real, clock = time.monotonic, pathlib.Path("clock")
time.monotonic = lambda: real() + (int(clock.read_text()) if clock.exists() else 0)
sys.path.insert(0, ".ci/gate")
import main
sys.exit(main.main())
"""


class GateTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(HERE, self.root / ".ci/gate")
        self.write(".ci/gate/test_gate.py", "")
        self.write(".cargo/config.toml", "[env]")
        self.script("bin/cargo", CARGO)
        for path in (".ci/lint", ".ci/packages", "packaging/laboratory.sh", "packaging/site.py"):
            self.script(path, "")
        self.script("tests/released/growth.sh", "")

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def script(self, path: str, text: str) -> None:
        self.write(path, f"#!/bin/sh\n{text}")
        (self.root / path).chmod(0o755)

    def gate(self, listed: str = "", *arguments: str, **programs: str) -> tuple[int, str]:
        """Runs the gate on these programs, each with the names of its tests. Returns the exit code and the report."""
        messages = []
        for program, names in programs.items():
            self.script(program, PROGRAM)
            self.write(f"{program}.names", "".join(f"{name}\n" for name in names.split()))
            paths = {"executable": str(self.root / program), "manifest_path": str(self.root / "Cargo.toml")}
            messages.append({"reason": "artifact", "target": {"name": program}, "profile": {"test": True}, **paths})
        self.write("messages", "".join(f"{json.dumps(message)}\n" for message in messages))
        self.write(".ci/second-try", "\n".join(listed.split()))
        environment = {**os.environ, "CI": "true", "PATH": f"{self.root}/bin:{os.environ['PATH']}"}
        command = [sys.executable, "-B", "-c", START, *arguments]
        ran = subprocess.run(command, cwd=self.root, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(ran.stderr, "")
        return ran.returncode, ran.stdout.partition("\n== Time\n")[2]

    def runs(self) -> list[str]:
        return (self.root / "runs").read_text().splitlines()

    def assert_node_has_ended(self) -> None:
        pid = (self.root / "node").read_text().strip()
        state = subprocess.run(["ps", "-o", "state=", "-p", pid], capture_output=True, text=True, check=False)
        self.assertIn(state.stdout.strip(), ["", "Z"])

    def test_every_test_runs_once(self) -> None:
        names = "containers::a hosts::b c"
        code, report = self.gate(processes=names, consensus="d", raftctl_cli="containers::e")
        self.assertEqual(code, 0, report)
        starts = [line.removeprefix("start ") for line in self.runs() if line.startswith("start ")]
        self.assertCountEqual(starts, [*names.split(), "d", "containers::e"])
        self.assertRegex(report, r"\n\d+ passed, 0 failed\n$")

    @unittest.skipUnless(os.geteuid() == 0, "network namespaces need root")
    def test_a_process_test_has_its_own_ports(self) -> None:
        code, report = self.gate("", "processes", processes="listens")
        self.assertEqual(code, 0, report)
        self.assertNotEqual((self.root / "network").read_text().strip(), os.readlink("/proc/self/ns/net"))

    def test_a_listed_test_that_passes_alone_is_flaky(self) -> None:
        code, report = self.gate("flaky_a flaky_b", "tests", processes="flaky_a flaky_b c", consensus="d")
        self.assertEqual(code, 0, report)
        self.assertIn(
            "FLAKY processes flaky_a: exited with 101\n    at a.rs:1:2:\n    the first try is wrong\n", report
        )
        self.assertEqual([line.split()[0] for line in self.runs()[-4:]], ["start", "end", "start", "end"])
        self.assertEqual(len(self.runs()), 12)

    def test_a_test_that_fails_twice_fails_the_gate(self) -> None:
        code, report = self.gate("fails", "processes", processes="fails passes")
        self.assertEqual((code, self.runs().count("start fails")), (1, 2))
        name = "FAILED processes fails: exited with 101; its second try exited with 101"
        self.assertTrue(
            report.endswith(f"{name}\n    at a.rs:1:2:\n    it is always wrong\n\n2 passed, 1 failed\n"), report
        )

    def test_unlisted_tests_unit_tests_and_writers_get_no_second_try(self) -> None:
        code, report = self.gate(
            "flaky flaky_unit writer", "tests", processes="flaky_new writer", consensus="flaky_unit"
        )
        self.assertEqual((code, len(self.runs())), (1, 6))
        for name in ("processes flaky_new", "processes writer", "consensus flaky_unit"):
            self.assertIn(f"FAILED {name}: ", report)

    def test_the_writer_prints_the_line_that_forbids_a_second_try(self) -> None:
        self.assertIn(CHECKS_DATA, (HERE / "../../tests/processes/common/writer.rs").read_text())

    def test_many_failures_get_no_second_try(self) -> None:
        names = " ".join(f"flaky_{number}" for number in range(SECOND_TRIES_MAX + 1))
        code, report = self.gate(names, "processes", processes=names)
        self.assertEqual((code, report.count("FAILED")), (1, SECOND_TRIES_MAX + 1))

    def test_a_crash_is_named_and_its_nodes_are_killed(self) -> None:
        code, report = self.gate("", "processes", processes="crashes exits passes")
        self.assertEqual(code, 1)
        self.assertIn("FAILED processes crashes: crashed with signal 6 (Aborted)\n    stack overflow\n", report)
        self.assertIn("FAILED processes exits: exited with 0 before the test had passed", report)
        self.assertIn("end passes", self.runs())
        self.assert_node_has_ended()

    def test_a_hung_test_is_killed_and_named_and_later_stages_run(self) -> None:
        code, report = self.gate("", "hosts", "processes", processes="hosts::hangs passes")
        self.assertEqual(code, 1)
        self.assertRegex(report, r"FAILED processes hosts::hangs: hung, and was killed after \d+ s\n    waiting for a")
        self.assertIn("end passes", self.runs())
        self.assert_node_has_ended()

    def test_a_hung_test_in_the_background_is_killed(self) -> None:
        code, report = self.gate("", "units", "--only", "hangs", consensus="hangs")
        self.assertEqual(code, 1)
        self.assertIn("FAILED consensus hangs: hung", report)

    def test_the_gate_reports_before_its_time_is_over(self) -> None:
        code, report = self.gate("", "hosts", "processes", processes="hosts::overruns passes")
        self.assertEqual(code, 1)
        self.assertIn("FAILED the gate did not finish: the time of the gate was over", report)
        self.assertIn("FAILED processes hosts::overruns: ", report)

    def test_a_failed_linter_hides_neither_other_linters_nor_tests(self) -> None:
        self.write("broken-fmt", "")
        self.write("broken-clippy", "")
        code, report = self.gate(processes="containers::fails")
        self.assertEqual(code, 1)
        self.assertIn("FAILED clippy: exited with 101\n    error: clippy is broken\n", report)
        self.assertIn("FAILED formatting: ", report)
        self.assertIn("FAILED processes containers::fails: ", report)

    def test_a_failed_build_is_reported_with_the_linters_that_need_none(self) -> None:
        self.write("broken-test", "")
        self.script(".ci/lint", "echo 'failed: mypy'; exit 1")
        code, report = self.gate(processes="passes")
        self.assertEqual(code, 1)
        self.assertIn("FAILED build: exited with 101\n    error: test is broken\n", report)
        self.assertIn("FAILED script linters: exited with 1\n    failed: mypy\n", report)

    def test_a_run_without_tests_fails(self) -> None:
        code, report = self.gate("", "tests", "--only", "mistyped", processes="passes")
        self.assertEqual(code, 1)
        self.assertIn("no test is selected", report)

    def test_the_report_stays_short_and_keeps_both_ends_of_messages(self) -> None:
        code, report = self.gate("", "processes", processes=" ".join(f"wordy_{number}" for number in range(30)))
        self.assertEqual(code, 1)
        self.assertLess(len(report), 12_000)
        for part in ("the claim", "the cause", "and 10 more", "\n1 passed, 30 failed\n"):
            self.assertIn(part, report)


if __name__ == "__main__":
    unittest.main()
