"""The gate: what every change must pass. Its last lines name what has failed, and target/gate has all logs."""

import argparse
import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
import time
import traceback
import venv
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import second_try
import tomllib
from jobs import Job, Result, Runner, Stopped
from report import Report, shortened

ROOT = Path(__file__).resolve().parents[2]
LOGS = ROOT / "target/gate"
BUILD_MESSAGES = Path("target/gate/build.json")
LABORATORY_PATH = Path("target/laboratory-module")
STAGES = ["build", "lint", "containers", "hosts", "processes", "units"]
CORES = len(os.sched_getaffinity(0))

# CI kills the gate after 90 minutes, and the report must come before that.
GATE_SECONDS_MAX = 88 * 60
STEP_SECONDS_MAX = 40 * 60
TEST_SECONDS_MAX = 15 * 60
LISTING_SECONDS_MAX = 60
# Size of the output that is printed when a job fails.
OUTPUT_CHARACTERS_MAX = 12_000

# Number of tests that run at a time in each stage.
WIDTHS = {
    # They mostly wait for rollouts, but Kubernetes needs two cores when it works.
    "containers": 2,
    # `BEDS_MAX` in tests/processes/hosts/machines.rs gives the reason.
    "hosts": 3,
    # Most of the time of tests with processes is waiting.
    "processes": 3 * CORES,
    "units": 3 * CORES,
}

# Tests whose names begin like this only compute, and never wait for a clock. So they can run in the background.
COMPUTING = (
    "consensus ",
    "instructions ",
    "raftctl_cli commands::view::headlines::",
    "raftctl_cluster drive::",
    "raftctl_raft ",
    "raftctl_simulator ",
    "tidy ",
)

# Tests that would keep their stage waiting if they started late.
STARTED_FIRST = ["containers::kubernetes::"]

# Aids for people who add a rule, and a minute that `examples/explore.sh` shows as well.
LEFT_OUT = ["of_each_bug", "loses_a_committed_entry"]

# Runs a command on a loopback interface of its own, so that no other test takes the port of its stopped node.
OWN_NETWORK = ["unshare", "--net", "sh", "-ec", 'PATH=$PATH:/usr/sbin ip link set lo up; exec "$@"', "sh"]

# The test of the packages cannot download, and its `cargo metadata` may read more crates than the build.
FETCH = 'cargo fetch --locked --target "$(rustc --print host-tuple)"'

# The simulator runs hundreds of clusters here, which is worth compiling it for speed.
BUILD_OPTIONS = ["--config", "profile.dev.package.raftctl-simulator.opt-level = 1"]


def main() -> int:
    arguments = parse_arguments()
    os.chdir(ROOT)
    shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(parents=True)
    runner = Runner(LOGS, GATE_SECONDS_MAX, CORES, print_result)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) == signal.SIG_IGN:
            # Children inherit an ignored signal, but no handler, and tests send these signals to their processes.
            signal.signal(number, lambda *_: None)
        else:
            signal.signal(number, lambda *_: setattr(runner, "stop_reason", "a signal stopped the gate"))
    gate = Gate(runner, arguments)
    problems = []
    try:
        gate.run()
    except Stopped as reason:
        runner.stop(str(reason))
        problems.append(f"the gate did not finish: {reason}")
    # Even a mistake in this script must end with the report.
    except Exception:  # noqa: BLE001
        problems.append(f"the gate did not finish:\n{traceback.format_exc(limit=-2)}")
        runner.stop("the gate itself failed")
    write_times(runner.results)
    report = Report(runner.results, problems, gate.stage_times)
    print(report.text(), flush=True)
    return 0 if report.has_passed() else 1


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=".ci/run", description=__doc__)
    parser.add_argument("stages", nargs="*", metavar="STAGE", help=f"{', '.join(STAGES)}, or tests for the last four")
    parser.add_argument("--only", action="append", metavar="TEXT", help="run only the tests whose names contain TEXT")
    parser.add_argument("--dev-build", action="store_true", help="use the build of `cargo test --workspace`")
    arguments = parser.parse_args()
    if unknown := set(arguments.stages) - {*STAGES, "tests"}:
        parser.error(f"there is no stage {min(unknown)}; the stages are {', '.join(STAGES)} and tests")
    if "tests" in arguments.stages:
        arguments.stages += list(WIDTHS)
    arguments.stages = arguments.stages or STAGES
    return arguments


class Gate:
    def __init__(self, runner: Runner, arguments: argparse.Namespace):
        self.runner = runner
        self.stages: list[str] = arguments.stages
        self.only: list[str] | None = arguments.only
        self.is_dev_build: bool = arguments.dev_build
        self.cargo_test = ["cargo", "test", "--workspace", *([] if self.is_dev_build else BUILD_OPTIONS)]
        self.began = time.monotonic()
        self.stage_times: list[str] = []

    def run(self) -> None:
        set_environment(self.is_dev_build)
        # Only CI installs packages. Elsewhere, a missing package stops the gate at once.
        packages = [step("system packages", ".ci/packages")] if "build" in self.stages else []
        if os.environ.get("CI") != "true":
            if any(result.failure for result in self.runner.run(packages)):
                return
            packages = []
        if "build" in self.stages:
            self.runner.background.append(laboratory_step())
        with self.stage("build"):
            line = shlex.join([*self.cargo_test, "--no-run", "--message-format=json-render-diagnostics"])
            *_, build = self.runner.run([*packages, step("build", f"{FETCH}; {line} >{BUILD_MESSAGES}")], width=2)
        if "lint" in self.stages:
            self.runner.background += lint_steps(has_build=not build.failure)
            self.runner.run([step("tests of the gate", "python3 -B .ci/gate/test_gate.py")])
        if not build.failure:
            self.run_tests()
        with self.stage("rest of the background"):
            self.runner.wait_for_background()
        with self.stage("second tries"):
            second_try.run(self.runner, second_try.read_list(ROOT / ".ci/second-try"))

    def run_tests(self) -> None:
        if not any(stage in self.stages for stage in WIDTHS):
            return
        tests = [test for test in all_tests() if stage_of(test) in self.stages]
        tests = [test for test in tests if not self.only or any(text in test.name for text in self.only)]
        if not tests:
            raise Stopped("no test is selected")
        separate_networks([test for test in tests if stage_of(test) == "processes"])
        if "units" in self.stages and not self.only:
            # Only their names contain "(line". `--doc` would also start rustdoc for packages with `doctest = false`.
            command = [*self.cargo_test, "--no-fail-fast", "--", "--include-ignored", "(line"]
            self.runner.background.append(Job("documentation tests", command, STEP_SECONDS_MAX))
        self.runner.background += [test for test in tests if test.name.startswith(COMPUTING)]
        foreground = [test for test in tests if not test.name.startswith(COMPUTING)]
        foreground.sort(key=lambda test: not any(text in test.name for text in STARTED_FIRST))
        for stage, width in WIDTHS.items():
            if stage not in self.stages:
                continue
            with self.stage(stage):
                if stage == "processes":
                    # Some of these tests need the laboratory, and one needs the locks of Cargo.
                    self.runner.wait_for_background(lambda job: not job.is_test)
                    if LABORATORY_PATH.exists() and (module := LABORATORY_PATH.read_text().strip()):
                        os.environ["RAFTCTL_LABORATORY_MODULE"] = module
                self.runner.run([test for test in foreground if stage_of(test) == stage], width)

    @contextmanager
    def stage(self, name: str) -> Iterator[None]:
        began = time.monotonic()
        print(f"== after {began - self.began:.0f} s: {name}", flush=True)
        ticks_before = processor_ticks()
        try:
            yield
        finally:
            ticks = [now - before for now, before in zip(processor_ticks(), ticks_before, strict=True)]
            idle = (ticks[3] + ticks[4]) / max(1, sum(ticks))
            self.stage_times.append(f"{time.monotonic() - began:6.0f} s  {name}, processors {idle:.0%} idle")


def set_environment(is_dev_build: bool) -> None:
    # A few tests need system packages. `cargo test` alone skips what lacks one; here nothing may be skipped.
    os.environ["RAFTCTL_NO_SKIPPING"] = "1"
    # The wrapper of a version manager takes longer to start than Python itself.
    os.environ["PATH"] = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    if not is_dev_build:
        # What makes the next build quicker makes the first one slower, and so does what only debuggers read.
        os.environ.update(CARGO_INCREMENTAL="0", CARGO_PROFILE_DEV_DEBUG="0")
    os.environ.update(RAFTCTL_SWARM_SEEDS="65", RAFTCTL_RANDOM_SCRIPTS="100")
    # Each commit tries other worlds. A failure names the command that replays it.
    commit = subprocess.run(["sh", "-c", "git rev-parse HEAD"], capture_output=True, text=True, check=False)
    if commit.returncode == 0:
        os.environ["RAFTCTL_SWARM_FIRST_SEED"] = str(int(commit.stdout[:7], 16))
        print(f"simulated worlds: from seed {os.environ['RAFTCTL_SWARM_FIRST_SEED']} on")
    # Tests run without Cargo, which would set these.
    for name, value in tomllib.loads((ROOT / ".cargo/config.toml").read_text())["env"].items():
        os.environ.setdefault(name, value)


def step(name: str, line: str) -> Job:
    return Job(name, ["bash", "-ec", line], STEP_SECONDS_MAX)


def laboratory_step() -> Job:
    """Builds the WebAssembly module for the test of the laboratory's tour."""
    option = "--micromamba" if shutil.which("micromamba") else ""
    return step("laboratory", f"packaging/laboratory.sh --quick {option} >{LABORATORY_PATH}")


def lint_steps(has_build: bool) -> list[Job]:
    always = [
        step("formatting", "cargo fmt --all --check"),
        step("growth", "tests/released/growth.sh"),
        step("script linters", ".ci/lint"),
    ]
    # After a failed build, these would only repeat its errors.
    compiling = [
        step("clippy", "cargo clippy --workspace --all-targets --keep-going -- -D warnings"),
        step("site", "packaging/site.py"),
        step("API documentation", "RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps"),
        step("package of the core", "cargo package --package raftctl-raft --allow-dirty"),
    ]
    return always + compiling if has_build else always


def all_tests() -> list[Job]:
    """A job for each test of the built programs. Thorough tests come first, so that no long test starts last."""
    messages = [json.loads(line) for line in BUILD_MESSAGES.read_text().splitlines() if line.startswith("{")]
    programs = [message for message in messages if message.get("executable") and message["profile"]["test"]]
    thorough: list[Job] = []
    quick: list[Job] = []
    environment = {"PATH": f"{bare_python()}:{os.environ['PATH']}"}
    for program in sorted(programs, key=lambda program: program["target"]["name"]):
        executable = program["executable"]
        ignored = set(test_names(executable, "--ignored"))
        for name in test_names(executable):
            if any(text in name for text in LEFT_OUT):
                continue
            # Captured output would be lost when the test crashes or hangs.
            command = [executable, "--exact", name, "--include-ignored", "--nocapture"]
            folder = Path(program["manifest_path"]).parent
            test = Job(
                f"{program['target']['name']} {name}", command, TEST_SECONDS_MAX, folder, environment, is_test=True
            )
            (thorough if name in ignored else quick).append(test)
    return thorough + quick


def separate_networks(tests: list[Job]) -> None:
    if subprocess.run(["env", *OWN_NETWORK, "true"], capture_output=True, check=False).returncode != 0:
        print("tests share their ports, because this user cannot create network namespaces")
        return
    for test in tests:
        test.command = [*OWN_NETWORK, *test.command]


def bare_python() -> Path:
    """A folder with a Python that has no packages. Tests start thousands, and packages can slow down each start."""
    venv.create(LOGS / "python", symlinks=True)
    return LOGS / "python/bin"


def test_names(executable: str, *options: str) -> list[str]:
    command = [executable, "--list", "--format=terse", *options]
    listing = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=LISTING_SECONDS_MAX)
    return [line.removesuffix(": test") for line in listing.stdout.splitlines() if line.endswith(": test")]


def stage_of(test: Job) -> str:
    program, name = test.name.split()
    if program != "processes":
        return "units"
    module = name.split("::")[0]
    return module if module in ("containers", "hosts") else "processes"


def processor_ticks() -> list[int]:
    """The times of all processors: user, nice, system, idle, waiting for disks, two kinds of interrupts, and stolen."""
    return [int(ticks) for ticks in Path("/proc/stat").read_text().split()[1:9]]


def print_result(result: Result) -> None:
    """Prints a failure at once, in case the gate is killed before its report."""
    if result.job.name == "growth" or result.failure:
        output = shortened(result.output(), OUTPUT_CHARACTERS_MAX)
        print(f"-- {result.job.name}: {result.failure or 'passed'} ({result.log.relative_to(ROOT)})\n{output}")
    elif not result.job.is_test:
        print(f"-- {result.job.name}: passed")
    sys.stdout.flush()


def write_times(results: list[Result]) -> None:
    rows = [
        f"{result.seconds:.2f}\t{result.cpu_seconds:.2f}\t{result.log.name}\t{result.job.name}" for result in results
    ]
    (LOGS / "times.tsv").write_text("\n".join(["seconds\tcpu_seconds\tlog\tname", *rows, ""]))


if __name__ == "__main__":
    sys.exit(main())
