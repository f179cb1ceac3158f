"""Decides which failed tests run once more. docs/internals/testing.md explains the rule."""

from pathlib import Path

from jobs import Job, Result, Runner

# When more tests fail, chance is not the cause, and their second tries would use up the time of the gate.
SECOND_TRIES_MAX = 6

# `forbid_second_try` in tests/processes/common prints this. It overrules the list.
CHECKS_DATA = "This test checks for lost or wrong data."


def read_list(path: Path) -> set[str]:
    """The names of the jobs that may get a second try. Only process tests can be listed."""
    lines = (line.strip() for line in path.read_text(encoding="utf-8").splitlines())
    return {f"processes {line}" for line in lines if line and not line.startswith("#")}


def deserving(results: list[Result], listed: set[str]) -> list[Job]:
    failed = [result for result in results if result.failure and result.job.name in listed]
    jobs = [result.job for result in failed if CHECKS_DATA not in result.output()]
    return jobs if len(jobs) <= SECOND_TRIES_MAX else []


def run(runner: Runner, listed: set[str]) -> None:
    """Runs each deserving test once more, after all other jobs have ended."""
    runner.wait_for_background()
    runner.run(deserving(runner.results, listed), width=1)
