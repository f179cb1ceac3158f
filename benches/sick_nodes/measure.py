"""Measures one row. run.py starts it as the first process of new namespaces, with its settings as JSON."""

import contextlib
import itertools
import json
import sys
import threading
import time
from pathlib import Path

import clients
import routes
from bed import HEALTHY, NODES, SICK, NotMeasured, create_network, holds_within, require, wait_until
from faults import ROWS
from figures import Observed, Result, cells_of
from journal import Journal
from servers import Cluster, Connection, Etcd, Raftctl

# Ticks that pass before the fault, and after the cluster has recovered.
QUIET_TICKS = 6
# Time after those ticks until an event that has not arrived counts as missed.
CATCH_UP_SECONDS = 5


class Ticker:
    """Writes the keys that all clients watch, through a healthy node."""

    def __init__(self) -> None:
        self.sent: dict[str, float] = {}
        self.confirmed: list[str] = []
        clients.in_background(self.write)

    def write(self) -> None:
        connection = Connection(timeout=1)
        for number in itertools.count():
            key = f"tick/{number:05}"
            self.sent[key] = time.monotonic()
            with contextlib.suppress(OSError):
                connection.put(key)
                self.confirmed.append(key)
            time.sleep(clients.INTERVAL)

    def after_quiet_ticks(self) -> str:
        count = len(self.confirmed) + QUIET_TICKS
        wait_until("the cluster takes writes", lambda: len(self.confirmed) >= count)
        return self.confirmed[-1]


def measure(journal: Journal, name: str, is_etcd: bool, libraries: list[str], go_clients: int, seconds: int) -> Result:
    row = ROWS[name]
    cluster = Etcd() if is_etcd else Raftctl()
    create_network()
    cluster.create()
    wait_until("all nodes are ready", lambda: all(map(cluster.is_ready, NODES)))
    row.prepare()
    cluster.make_leader(row.leader)
    routes.start_balancer(cluster)
    clients.start_all(journal, libraries, go_clients)
    cluster.make_leader(row.leader)
    watchers, ticker = journal.clients_with("watches"), Ticker()
    first = ticker.after_quiet_ticks()
    wait_until("all watches work", lambda: journal.clients_with("tick", first) == watchers)
    require(cluster.leads(SICK) == (row.leader == SICK), f"{SICK} has the role that the row names")

    earlier_take_outs = len(routes.nodes_taken_out())
    began = time.monotonic()
    with row.fault(cluster, seconds):
        time.sleep(max(0, began + (row.seconds or seconds) - time.monotonic()))
    healed = time.monotonic()
    wait_for_recovery(cluster)
    last = ticker.after_quiet_ticks()
    holds_within(
        CATCH_UP_SECONDS, lambda: journal.clients_with("tick", last) | journal.clients_with("watch-failed") >= watchers
    )

    ended, store = time.monotonic(), Connection()
    ticks = {key: sent for key, sent in ticker.sent.copy().items() if first < key <= last}
    versions = store.versions("held") | store.versions("put") | store.versions("tick")
    return {
        "began": began,
        "fault_seconds": healed - began,
        "taken_out": routes.nodes_taken_out()[earlier_take_outs:],
        "cells": cells_of(journal, Observed(began, ended, ticks, versions)),
    }


def wait_for_recovery(cluster: Cluster) -> None:
    applied = cluster.metric(HEALTHY, cluster.applied_metric) or 0
    require(applied, f"{HEALTHY} answers")
    wait_until(f"{SICK} catches up", lambda: (cluster.metric(SICK, cluster.applied_metric) or 0) > applied)


def main() -> None:
    journal = Journal()
    failures: list[str] = []
    threading.excepthook = lambda failure: failures.append(repr(failure.exc_value))
    try:
        result = measure(journal, **json.loads(sys.argv[1]))
        Path("result.json").write_text(json.dumps(result))
    except NotMeasured as error:
        failures.append(str(error))
    finally:
        lines = sorted((event, client) for client, events in journal.events.items() for event in events.copy())
        text = "".join(f"{event.time:.2f} {client} {event.kind} {event.detail}\n" for event, client in lines)
        Path("logs/journal.log").write_text(text)
    sys.exit("\n".join(failures) or None)


if __name__ == "__main__":
    main()
