"""Reads printed advice as a person in a hurry would: it takes the first thing that can be typed."""

import json
import re
from dataclasses import dataclass

# A command ends with its line, its quotes or its clause.
COMMAND = re.compile(
    r"(?:(?<![\w/-])(?=(?:raftctl|kubectl) [a-z-]|mv )|(?<=`)(?=(?:cluster|cert|snapshot|member|config) ))"
    r"((?:mv \S+ \S+; )?(?:'[^'\n]*'|[^`;\n])+?)(?=`|;|, |\. | \(|$)",
    re.MULTILINE,
)
LAST_RESORT = re.compile(r"only if [^;\n]*")
# Nobody adds an option that deletes the data or locks all clients out, only because it is offered.
OPTION = re.compile(r"\b(?:add|use|pass) `?(?!--copy|--fresh)(--[a-z-]+(?: archive)?)")
ONLY_READS = re.compile(
    r"--help|--dry-run| (explain|status|show|list|ls|logs?|inspect|diff|verify|save|bundle|events)\b"
)
PLACEHOLDER = re.compile(r"[ =][A-Z]{3,}\b")


@dataclass(frozen=True)
class Complaint:
    """An error of a command, or a problem of the status."""

    code: str
    message: str
    advice: str

    def __str__(self) -> str:
        return f"{self.code} {self.message}; try: {self.advice}"


def complaint_in(stderr: str) -> Complaint:
    for line in stderr.splitlines():
        if line.startswith('{"schema":"raftctl.error/'):
            error = json.loads(line)
            return Complaint(error["code"], f"{error['message']}: {error.get('cause')}", error.get("fix") or "")
    error = re.search(r"^error\[(E\d+)\]: (.*?)(?:^  try: +(.*))?\Z", stderr, re.MULTILINE | re.DOTALL)
    if not error:
        return Complaint("", stderr, "")
    return Complaint(error[1], error[2].strip(), (error[3] or "").strip())


def commands_in(advice: str, known: dict[str, str]) -> list[str]:
    """The advised commands that change something. `known` has the words for placeholders, such as FILE."""
    commands = []
    for command in COMMAND.findall(LAST_RESORT.sub("", advice)):
        if not command.startswith(("raftctl ", "kubectl ", "mv ")):
            command = f"raftctl {command}"
        # The file of an option is not the cluster file.
        if not re.search(r"--[a-z-]+ FILE", command):
            command = " ".join(known.get(word, word) for word in command.split(" "))
        if not ONLY_READS.search(command) and not PLACEHOLDER.search(command):
            commands.append(command)
    return commands


def option_in(advice: str) -> str | None:
    """The option with which the refused command is to be repeated."""
    found = OPTION.search(advice)
    return found[1] if found else None
