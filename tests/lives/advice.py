"""Reads errors and problems from JSON. Like a person in a hurry, the operator takes the first command that fits."""

import json
import re
from dataclasses import dataclass
from typing import Any

PLACEHOLDER = re.compile(r"[ =][A-Z]{3,}\b")
# They only save a copy, and the remedy follows them.
PRECAUTIONS = ("raftctl snapshot save ", "raftctl bundle ")
# Their condition holds for the operator, who knows that this cluster is production, and that no lost disk returns.
RESORTS = ("raftctl snapshot keep-cluster ", "raftctl recover ")
# The operator also knows that a node whose joining was interrupted runs on no other machine.
UNFINISHED_JOIN = "E1003"


@dataclass(frozen=True)
class Complaint:
    """An error of a command, or a problem of the status."""

    code: str
    message: str
    advice: str = ""
    # The kind and the line of each advised command. The JSON of release 0.5.0 has none.
    commands: tuple[tuple[str, str], ...] | None = ()

    @staticmethod
    def of(document: Any) -> "Complaint":
        message = ": ".join(filter(None, [document["message"], document.get("cause")]))
        listed = document.get("commands")
        commands = None if listed is None else tuple((command["kind"], command["line"]) for command in listed)
        return Complaint(document["code"], message, document.get("fix") or "", commands)

    def remedies(self, known: dict[str, str]) -> list[str]:
        """The commands that change something, and need no judgement. `known` fills in placeholders."""
        lines = []
        for kind, advised in self.commands or []:
            line = advised
            for placeholder, words in known.items():
                line = line.replace(placeholder, words)
            is_justified = line.startswith(RESORTS) or self.code == UNFINISHED_JOIN
            is_resort = kind == "last_resort" and is_justified and "--prefer survivor" not in line
            is_filled = (is_resort or (kind == "template" and line != advised)) and not PLACEHOLDER.search(line)
            if (kind == "changes" or is_filled) and not line.startswith(PRECAUTIONS):
                lines.append(line)
        return lines

    def __str__(self) -> str:
        return f"{self.code} {self.message}; try: {self.advice}"


def complaint_in(stderr: str) -> Complaint:
    for line in stderr.splitlines():
        if line.startswith('{"schema":"raftctl.error/'):
            return Complaint.of(json.loads(line))
    return Complaint("", stderr)
