"""The 100 MB of a large cluster, and the load that they allow."""

import base64
import contextlib
from random import Random

from ledger import Fault, Rule
from person import Operator

KEYS = 25_000
KEY_BYTES = len("ballast/00000")
VALUE_BYTES = 4_000
READERS = 8


class Ballast:
    def __init__(self, operator: Operator) -> None:
        self.operator = operator
        self.terminal = operator.terminal
        random = Random(0)
        with open("ballast.jsonl", "w") as file:
            for number in range(KEYS):
                value = base64.b64encode(random.randbytes(VALUE_BYTES * 3 // 4)).decode()
                print(f'{{"key":"ballast/{number:05}","value":"{value}"}}', file=file)

    def load(self) -> None:
        self.operator.insist("raftctl submit -f ballast.jsonl >/dev/null")

    def audit(self) -> None:
        count = self.terminal.read("raftctl scan ballast/ --count -o table").stdout
        if int(count) != KEYS:
            raise Fault(Rule.LOST_WRITE, f"{count.strip()} of {KEYS} keys are left in ballast/")

    def overwrite_and_read(self, endpoints: list[str], random: Random) -> None:
        """Imports the same file again, while clients keep reading 40 MB of it. A node may refuse those."""
        files = "--insecure-skip-tls-verify --cert clients/jobs/cert.pem --key clients/jobs/key.pem"
        endpoint = random.choice(endpoints)
        read = f"etcdctl {files} --endpoints https://{endpoint} --command-timeout 20s get --prefix ballast/1 >/dev/null"
        with contextlib.ExitStack() as readers:
            for _ in range(READERS):
                readers.enter_context(self.terminal.beside(f"while :; do {read}; sleep 3; done"))
            for _ in range(random.randrange(1, 4)):
                self.load()
