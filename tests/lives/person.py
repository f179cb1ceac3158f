"""The operator, who types commands, and follows the printed advice until they succeed and the check passes."""

import contextlib
import re
import signal
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from advice import Complaint, complaint_in
from ledger import Fault, Rule
from terminal import Output, Terminal, attempts

CHECK = "raftctl status --check -o json"
NOT_CONFIRMED = "E0214"
EXISTS = "E0219"
# For how many seconds a failure may last although nothing is broken any more.
PATIENCE = 150
# A problem must last for this many seconds before somebody acts on it.
REACTION = 2
# How long advice may take to show its effect, before it is followed once more.
EFFECT = 30
MAX_DEPTH = 3
# After these words, FILE is the cluster file.
TAKE_THE_FILE = ["up", "up -d", "recover", "upgrade", "keep-cluster"]
# With JSON, raftctl prints its notes and its progress only if it is verbose.
QUIET_RAFTCTL = re.compile(r"(^|; )(RAFTCTL_HOME=\S+ )?raftctl (?!.* (-v|--verbose)\b)[^|;>]*$")


class Operator:
    def __init__(self, terminal: Terminal) -> None:
        self.terminal = terminal
        self.placeholders = {f"{command} FILE": f"{command} prod.yaml" for command in TAKE_THE_FILE}
        # Commands that need another one in a second terminal, by their words.
        self.companions: dict[str, str] = {}
        # What to do about a problem whose JSON has no list of commands.
        self.usual_remedy: Callable[[], object] = lambda: None
        # Each ends a fault that raftctl cannot repair, such as a partition.
        self.repairs: list[Callable[[], object]] = []
        # Advice that is more than a command, such as to restart an application, by its code.
        self.manual_steps: dict[str, Callable[[Complaint], object]] = {}
        # Choices that only the operator can make, by the code that asks. Each changes the refused command.
        self.choices: dict[str, Callable[[Output], str]] = {}
        # After how many lines and how the next command is interrupted.
        self.interruption: tuple[int, signal.Signals] | None = None
        # What commands have printed since the last audit.
        self.has_read = ""
        self.followed: Counter[str] = Counter()
        # The errors after which a command was only tried again.
        self.repeated: Counter[str] = Counter()

    def repair(self) -> bool:
        had_faults = bool(self.repairs)
        while self.repairs:
            self.repairs.pop()()
        return had_faults

    def type(self, line: str) -> Output:
        """Runs a command once, and confirms its question."""
        if QUIET_RAFTCTL.search(line):
            line += " -v"
        interruption, self.interruption = self.interruption, None
        with contextlib.ExitStack() as terminals:
            for words, companion in self.companions.items():
                if words in line:
                    terminals.enter_context(self.terminal.beside(companion))
            output = self.terminal.interrupt(line, *interruption) if interruption else self.terminal.run(line)
        self.has_read += output.notes
        if interruption and not output.ok:
            return self.resume(output)
        if complaint_in(output.stderr).code == NOT_CONFIRMED and "--yes" not in line:
            return self.type(f"{line} --yes")
        return output

    def resume(self, interrupted: Output) -> Output:
        """Repeats a command. If it had made its cluster already, only its first words describe the data."""
        output = self.type(interrupted.line)
        complaint = complaint_in(output.stderr)
        starts = [command for command in complaint.remedies({}) if "cluster start" in command]
        if complaint.code == EXISTS and starts:
            self.follow(complaint, on_machine_of(interrupted.line, starts[0]), 0)
            return replace(interrupted, status=0)
        if output.ok and "the backup is not restored again" in output.text:
            return replace(interrupted, status=0)
        return output

    def insist(self, line: str, depth: int = 0) -> Output:
        """Runs a command until it succeeds. `depth` counts the pieces of advice that have led to it."""
        tried: Counter[str] = Counter()
        for _ in attempts(PATIENCE):
            output = self.type(line)
            if output.ok:
                return output
            # A refusal during an outage may be right, and the next step is to end the outage.
            if self.repair():
                continue
            complaint = complaint_in(output.stderr)
            command = self.command_for(complaint)
            if command:
                command = on_machine_of(line, command)
            if tried[complaint.code] == 2 or depth > MAX_DEPTH:
                raise Fault(Rule.CIRCULAR_ADVICE, str(output))
            if complaint.code in self.choices:
                line = self.choices[complaint.code](output)
            elif command and command.split()[:3] == line.split()[:3]:
                # The advice is a corrected form of this command.
                if "--copy" in line and "--copy" not in command:
                    raise Fault(Rule.FAILING_ADVICE, f"it drops --copy: {output}")
                line = command
                self.followed[complaint.code] += 1
            elif command or complaint.code in self.manual_steps:
                self.follow(complaint, command, depth)
            elif output.status == 2:
                break
            else:
                self.repeated[complaint.code] += 1
                self.follow_status(complaint, depth)
                continue
            tried[complaint.code] += 1
        raise Fault(Rule.FAILING_ADVICE if depth else Rule.NO_WAY_OUT, str(output))

    def restore(self, line: str) -> Output:
        """Runs the one command that a passing check has promised to be enough."""
        output = self.type(line)
        if not output.ok and self.repair():
            output = self.type(line)
        if output.ok:
            return output
        if choose := self.choices.get(complaint_in(output.stderr).code):
            return self.insist(choose(output))
        raise Fault(Rule.BROKEN_PROMISE, str(output))

    def command_for(self, complaint: Complaint) -> str | None:
        return next(iter(complaint.remedies(self.placeholders)), None)

    def can_follow(self, complaint: Complaint) -> bool:
        return complaint.code in self.manual_steps or complaint.commands is None or bool(self.command_for(complaint))

    def follow(self, complaint: Complaint, command: str | None, depth: int) -> None:
        self.terminal.note(f"the advice of {complaint.code}:")
        self.followed[complaint.code] += 1
        if complaint.code in self.manual_steps:
            self.manual_steps[complaint.code](complaint)
        elif command:
            self.insist(command, depth + 1)
        elif not depth:
            self.usual_remedy()

    def follow_status(self, complaint: Complaint, depth: int) -> None:
        """Much advice is to look at the status, which then has the command."""
        if "`status` shows" in complaint.advice or any(" status" in line for _, line in complaint.commands or []):
            problem = next(filter(self.can_follow, problems_in(self.terminal.look(CHECK))), None)
            if problem:
                self.follow(problem, self.command_for(problem), depth)

    def settle(self) -> Any:
        """Ends all outages, and follows the advice of the check until it passes. Returns that status."""
        self.repair()
        before: list[Complaint] = []
        due: dict[tuple[str, str], float] = {}
        tried: Counter[tuple[str, str]] = Counter()
        for elapsed in attempts(2 * PATIENCE):
            output = self.terminal.look(CHECK)
            if output.ok:
                return output.json()
            problems = problems_in(output)
            if problems != before:
                self.terminal.log("the check fails: " + "\n".join(map(str, problems)))
            before = problems
            for problem in filter(self.can_follow, problems):
                kind = (problem.code, problem.advice)
                if elapsed < due.setdefault(kind, elapsed + REACTION):
                    continue
                if tried[kind] == 3:
                    raise Fault(Rule.CIRCULAR_ADVICE, str(problem))
                tried[kind] += 1
                due[kind] = elapsed + EFFECT
                self.follow(problem, self.command_for(problem), 0)
                break
            if elapsed > PATIENCE and not tried:
                break
        raise Fault(Rule.FAILING_CHECK, "\n".join(map(str, problems)))


def on_machine_of(line: str, advice: str) -> str:
    """Advice is typed on the machine that has printed it."""
    return f"{line.split()[0]} {advice}" if line.startswith("RAFTCTL_HOME=") else advice


def problems_in(check: Output) -> list[Complaint]:
    problems = check.json()["problems"] if check.stdout else []
    serious = [problem for problem in problems if problem["severity"] != "info"]
    if not serious and not check.ok:
        return [complaint_in(check.stderr)]
    return [Complaint.of(problem) for problem in serious]
