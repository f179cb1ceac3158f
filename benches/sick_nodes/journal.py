"""What the clients report. A program prints each event as a line `CLIENT KIND DETAIL`.

A client's name is `LIBRARY/ROUTE/NUMBER`. The kinds of events are:

    holds WHAT    it has `lease5`, `lease10` or `lock`, with a key that begins with `held/CLIENT/WHAT`
    lost WHAT     its library says that it has lost that
    watches       it has asked for a watch of `tick/`
    ready         it has finished its set-up
    tick KEY      its watch has reported this key
    calls         it begins a put or a get
    put KEY       the put has succeeded; each has its own key, below `put/CLIENT/`
    got           the get has succeeded
    put-failed    with the error; likewise `get-failed` and `watch-failed`
    refused TEXT  an attempt within the Go library has ended with UNAVAILABLE
    repeated KEY  the Go library has repeated this put after the retry text, with success
    connected     the Go library has opened a connection
    demoted       Patroni has demoted its PostgreSQL
"""

import time
from typing import NamedTuple


class Event(NamedTuple):
    time: float
    kind: str
    detail: str


class Journal:
    def __init__(self) -> None:
        self.events: dict[str, list[Event]] = {}

    def add_client(self, library: str, route: str, number: int = 0) -> str:
        client = f"{library}/{route}/{number}"
        self.events[client] = []
        return client

    def note(self, client: str, kind: str, detail: str = "") -> None:
        self.events[client].append(Event(time.monotonic(), kind, detail))

    def clients_with(self, kind: str, detail: str | None = None) -> set[str]:
        return {
            client
            for client, events in self.events.items()
            if any(event.kind == kind and detail in (None, event.detail) for event in reversed(events))
        }
