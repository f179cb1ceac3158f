#!/usr/bin/env python3
"""Runs all mutants of some files, which `cargo mutants` lists, and prints those that no test notices.

All mutants are compiled into one program. In a copy of the sources, each function that has mutants becomes a choice
between its body and changed copies of it, by the number in MUTANT:

    match crate::mutant(17) { n if !(17..=18).contains(&n) => { a < b }  17 => { a <= b }  18 => { a == b }  … }

    run.py weave -f src/storage -- -p raftctl-storage --lib   writes and compiles the copy
    run.py run [TEST…]                                        runs the mutants against these tests

Further tests can be given to later calls of `run`: it only runs what has survived so far. docs/internals/testing.md, "Mutants".
"""

import argparse
import collections
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WORK = Path(os.environ.get("MUTANTS_WORK", ROOT / "target/mutants"))
SOURCES = WORK / "sources"
# What does not compile, and which test has noticed which mutant; kept over several calls.
STATE = WORK / "state.json"
ACCEPTED = ROOT / "tests/mutants/accepted.txt"

# The line of a function's name, below its comments.
SIGNATURE = re.compile(r"^(?!\s*//).*?\bfn\b", re.MULTILINE)

# Tells which mutant is on, and notes in the file MUTANTS_REACHED which functions have been called.
SWITCH = """
#[doc(hidden)]
pub fn mutant(place: usize) -> usize {
    use std::{collections::BTreeSet, env, fs, io::Write, sync::{LazyLock, Mutex}};
    static ACTIVE: LazyLock<usize> = LazyLock::new(|| env::var("MUTANT").map_or(0, |number| number.parse().unwrap()));
    static REACHED: LazyLock<Option<Mutex<(fs::File, BTreeSet<usize>)>>> = LazyLock::new(|| {
        let path = env::var("MUTANTS_REACHED").ok()?;
        Some(Mutex::new((fs::OpenOptions::new().append(true).create(true).open(path).unwrap(), BTreeSet::new())))
    });
    if let Some(reached) = &*REACHED {
        let (file, places) = &mut *reached.lock().unwrap();
        if places.insert(place) {
            file.write_all(format!("{place}\\n").as_bytes()).unwrap();
        }
    }
    *ACTIVE
}
"""


def output_of(*command, cwd):
    return subprocess.run(command, cwd=cwd, check=True, stdout=subprocess.PIPE, text=True).stdout


def list_mutants(files):
    """The mutants by number, from 1, each with its place in the text and the function around it."""
    mutants, seen = [], collections.Counter()
    for listing in json.loads(output_of("cargo", "mutants", "--workspace", "--list", "--json", cwd=ROOT)):
        # A constant cannot choose, and a function that returns `impl Trait` cannot choose another type.
        if not listing["function"] or "impl " in listing["function"]["return_type"]:
            continue
        if not listing["file"].startswith(files):
            continue
        # Without line and column, which change with every edit; the second of the same name in a function ends with #2.
        name = re.sub(r":\d+:\d+:", ":", listing["name"], count=1)
        seen[name] += 1
        mutants.append({
            "name": name if seen[name] == 1 else f"{name} #{seen[name]}",
            "file": listing["file"],
            "line": listing["span"]["start"]["line"],
            "span": listing["span"],
            "function": listing["function"],
            "replacement": listing["replacement"],
        })
    mutants.sort(key=lambda mutant: (mutant["file"], mutant["function"]["span"]["start"]["line"]))
    return dict(enumerate(mutants, start=1))


def weave(text, mutants, refused):
    """A file with all its mutants, and which lines belong to which of them. Notes at each mutant its `place`."""
    starts = [0]
    for line in text.splitlines(keepends=True):
        starts.append(starts[-1] + len(line))
    offset = lambda place: starts[place["line"] - 1] + place["column"] - 1

    # A function within another one is a part of it.
    functions = []
    for number, mutant in mutants.items():
        span = mutant["function"]["span"]
        start, end = offset(span["start"]), offset(span["end"])
        if not functions or start >= functions[-1][1]:
            functions.append((start, end, []))
        functions[-1][2].append(number)

    woven, position, owners = [], 0, {}
    line = 1

    def write(piece, owner=None):
        nonlocal line
        woven.append(piece)
        for _ in range(piece.count("\n")):
            owners[line] = owner
            line += 1

    for start, end, numbers in functions:
        signature = SIGNATURE.search(text, text.rfind("\n", 0, start) + 1)
        body = find_body(text, signature.end())
        first, last = numbers[0], numbers[-1]
        if "const fn" in text[start:body]:
            refused.update(numbers)  # What the compiler calls cannot read a variable.
            continue
        write(text[position:body])
        write(f"{{ match crate::mutant({first}) {{\nn if !({first}..={last}).contains(&n) => {text[body:end]}\n")
        for number in numbers:
            mutants[number]["place"] = first
            if number not in refused:
                span, replacement = mutants[number]["span"], mutants[number]["replacement"]
                before, after = text[body:offset(span["start"])], text[offset(span["end"]):end]
                write(f"{number} => {before}{replacement}{after}\n", number)
        write("_ => unreachable!(),\n} }")
        position = end
    write(text[position:])
    return "".join(woven), owners


def find_body(text, position):
    """The first brace outside of the brackets of parameters."""
    depth = 0
    while text[position] != "{" or depth:
        depth += {"(": 1, ")": -1}.get(text[position], 0)
        position += 1
    return position


def copy_sources():
    shutil.rmtree(SOURCES, ignore_errors=True)
    for name in output_of("git", "ls-files", cwd=ROOT).splitlines():
        (SOURCES / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(ROOT / name, SOURCES / name, follow_symlinks=False)


def compile_woven(cargo_options):
    """The test programs, each with its folder, and the errors of the compiler."""
    command = ["cargo", "test", "--no-run", "--target-dir", WORK / "target", "--message-format", "json", *cargo_options]
    output = subprocess.run(command, cwd=SOURCES, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True).stdout
    messages = [json.loads(line) for line in output.splitlines() if line.startswith("{")]
    built = [message for message in messages if message.get("executable") and message["profile"]["test"]]
    programs = [(message["executable"], str(Path(message["manifest_path"]).parent)) for message in built]
    told = [message["message"] for message in messages if message["reason"] == "compiler-message"]
    return programs, [message for message in told if message["level"] == "error"]


def blamed(error, owners):
    """The mutants in whose lines an error lies."""
    for span in error["spans"]:
        while span and span["is_primary"]:
            owner = owners.get(os.path.normpath(span["file_name"]), {}).get(span["line_start"])
            if owner:
                yield owner
            span = span["expansion"] and {**span["expansion"]["span"], "is_primary": True}


def weave_all(files, cargo_options):
    mutants = list_mutants(files)
    by_file = collections.defaultdict(dict)
    for number, mutant in mutants.items():
        by_file[mutant["file"]][number] = mutant
    copy_sources()
    for root in {"/".join(file.split("/")[:2]) + "/lib.rs" for file in by_file}:
        with open(SOURCES / root, "a") as library:
            library.write(SWITCH)
    state = json.loads(STATE.read_text()) if STATE.exists() else {"refused": [], "killed": {}}
    refused = {number for number, mutant in mutants.items() if mutant["name"] in state["refused"]}
    while True:
        owners = {}
        for file, own in by_file.items():
            woven, owners[file] = weave((ROOT / file).read_text(), own, refused)
            if (SOURCES / file).read_text() != woven:
                (SOURCES / file).write_text(woven)
        programs, errors = compile_woven(cargo_options)
        if not errors:
            break
        found = {number for error in errors for number in blamed(error, owners)}
        print(f"{len(errors)} errors in {len(found)} mutants", flush=True)
        if not found - refused:
            sys.exit("\n".join(error["rendered"] for error in errors[:5]))
        refused |= found
    print(f"{len(mutants)} mutants, of which {len(refused)} do not compile")
    state["refused"] = [mutants[number]["name"] for number in refused]
    state["mutants"] = {number: mutant for number, mutant in mutants.items() if number not in refused}
    state["programs"] = programs
    STATE.write_text(json.dumps(state))


def run_tests(program, folder, tests, seconds, **variables):
    """The name of the first test that fails, "time" if they take too long, or None. Stops at the first failure."""
    with tempfile.TemporaryDirectory(prefix="mutant-") as temporary:
        settings = {"TMPDIR": temporary, "RUST_BACKTRACE": "0", "RUST_MIN_STACK": "67108864", **variables}
        # A mutant may ask for endless memory or write endless files.
        limits = "ulimit -v 8000000 -f 2000000; exec nice -n 15 \"$@\""
        command = ["bash", "-c", limits, "bash", program, "--exact", "--test-threads", "2", *tests]
        process = subprocess.Popen(
            command, cwd=folder, env=os.environ | settings, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
        )
        expired = threading.Event()
        timer = threading.Timer(seconds, lambda: (expired.set(), process.kill()))
        timer.start()
        failed = None
        for line in process.stdout:
            if match := re.match(r"test (\S+).* FAILED", line):
                failed = match[1]
                process.kill()
                break
        process.stdout.close()
        code = process.wait()
        timer.cancel()
        return failed or ("time" if expired.is_set() else "abort" if code else None)


def reach(programs, filters, seconds):
    """The tests of these names that take at most so many seconds: time, program, its folder, name, functions called."""
    tests = []
    for program, folder in programs:
        listed = output_of(program, "--list", "--format", "terse", *filters, cwd=folder)
        ignored = output_of(program, "--list", "--format", "terse", "--ignored", *filters, cwd=folder)
        for name in sorted(set(listed.splitlines()) - set(ignored.splitlines())):
            test = name.removesuffix(": test")
            with tempfile.NamedTemporaryFile("r") as places:
                begin = time.monotonic()
                failure = run_tests(program, folder, [test], seconds, MUTANTS_REACHED=places.name)
                if failure:
                    print(f"left out: {test} ({failure})", flush=True)
                else:
                    tests.append((time.monotonic() - begin, program, folder, test, {int(place) for place in places}))
    return sorted(tests, key=lambda test: test[0])


def run_all(filters, seconds, files):
    state = json.loads(STATE.read_text())
    killed, accepted = state["killed"], set(ACCEPTED.read_text().splitlines())
    tests = reach(state["programs"], filters, seconds)
    print(f"{len(tests)} tests, {sum(test[0] for test in tests):.0f} s", flush=True)
    # What noticed the last mutant of a function probably notices the next one, too, so it runs first and alone.
    killers = {}
    for number, mutant in state["mutants"].items():
        if mutant["name"] in killed or mutant["name"] in accepted or not mutant["file"].startswith(files):
            continue
        mine = [test for test in tests if mutant["place"] in test[4]]
        mine.sort(key=lambda test: test[3] != killers.get(mutant["place"]))
        half = len(mine) // 2 + 1
        if failed := run_batch(mine[:1], number) or run_batch(mine[1:half], number) or run_batch(mine[half:], number):
            killed[mutant["name"]] = killers[mutant["place"]] = failed
            STATE.write_text(json.dumps(state))
        else:
            print(f"line {mutant['line']}, {len(mine)} tests: {mutant['name']}", flush=True)
    ran = [mutant["name"] for mutant in state["mutants"].values() if mutant["file"].startswith(files)]
    left = [name for name in ran if name not in killed]
    new = [name for name in left if name not in accepted]
    print(f"{len(ran)} mutants, {len(left)} left, of which {len(new)} are not in {ACCEPTED.name}:", *new, sep="\n")


def run_batch(tests, number):
    for program, folder in {test[1:3] for test in tests}:
        names = [test[3] for test in tests if test[1] == program]
        seconds = min(30, 5 + 3 * sum(test[0] for test in tests))
        if failed := run_tests(program, folder, names, seconds, MUTANT=number):
            return failed
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    weaving = commands.add_parser("weave")
    weaving.add_argument("-f", "--file", default="", help="beginning of the paths whose mutants are compiled")
    weaving.add_argument("cargo_options", nargs="*")
    running = commands.add_parser("run")
    running.add_argument("-f", "--file", default="", help="beginning of the paths whose mutants are run")
    running.add_argument("--seconds", type=float, default=4, help="longest time of a test; slower ones are left out")
    running.add_argument("tests", nargs="*")
    arguments = parser.parse_args()
    if arguments.command == "weave":
        weave_all(arguments.file, arguments.cargo_options)
    else:
        run_all(arguments.tests, arguments.seconds, arguments.file)


main()
