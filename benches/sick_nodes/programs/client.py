"""client.py NAME=ENDPOINT...: clients of the library etcd3 or etcd3gw, whichever their names say.

They print the events of ../journal.py.
"""

import contextlib
import importlib
import itertools
import os
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlsplit

OPTIONS = {"ca_cert": "app/ca.pem", "cert_cert": "app/cert.pem", "cert_key": "app/key.pem", "timeout": 5}
INTERVAL = 0.5


def work(name: str, endpoint: str) -> None:
    library, address = name.split("/")[0].removeprefix("python-"), urlsplit(endpoint)
    options = {**OPTIONS, "protocol": "https"} if library == "etcd3gw" else OPTIONS
    client = importlib.import_module(library).client(address.hostname, address.port, **options)
    for ttl in [5, 10]:
        lease = client.lease(ttl)
        client.put(f"held/{name}/lease{ttl}", "x", lease=lease)
        threading.Thread(target=renew, args=[lease, ttl]).start()
        note(name, "holds", f"lease{ttl}")
    events, _ = client.watch_prefix("tick/")
    threading.Thread(target=watch, args=[name, events]).start()
    note(name, "watches")
    note(name, "ready")
    for number in itertools.count():
        key = f"put/{name}/{number}"
        note(name, "calls")
        with failure_noted(name, "put-failed"):
            client.put(key, "x")
            note(name, "put", key)
        time.sleep(INTERVAL)


def renew(lease: Any, ttl: int) -> None:
    """Neither library renews a lease by itself."""
    while True:
        pause = INTERVAL
        with contextlib.suppress(Exception):
            lease.refresh()
            pause = ttl / 3
        time.sleep(pause)


def watch(name: str, events: Iterator[Any]) -> None:
    with failure_noted(name, "watch-failed"):
        for event in events:
            note(name, "tick", (event["kv"]["key"] if isinstance(event, dict) else event.key).decode())


@contextlib.contextmanager
def failure_noted(name: str, kind: str) -> Iterator[None]:
    try:
        yield
    except Exception as error:  # noqa: BLE001 The errors of the libraries have no other common class.
        note(name, kind, " ".join(repr(error).split()))


def note(*words: str) -> None:
    # A single write keeps the lines of the threads apart.
    os.write(1, f"{' '.join(words)}\n".encode())


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        threading.Thread(target=work, args=argument.split("=")).start()
    # etcd3gw cannot start a watch once the main thread has ended.
    threading.Event().wait()
