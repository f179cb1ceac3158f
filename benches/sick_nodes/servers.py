"""A cluster of raftctl or of etcd. Both have the same addresses, and put a client's identity in `app/`."""

import base64
import http.client
import json
import re
import shutil
import ssl
import subprocess
from abc import ABC, abstractmethod
from pathlib import Path
from typing import Any

from bed import ETCD_PORT, FRONT, HEALTHY, HTTP_PORT, NATIVE_PORT, NODES, at, attempt, run, start, wait_until


class Cluster(ABC):
    ready_path: str
    applied_metric: str
    has_leader_metric: str

    def __init__(self) -> None:
        self.processes: dict[str, subprocess.Popen[str]] = {}

    @abstractmethod
    def create(self) -> None: ...

    @abstractmethod
    def command(self, node: str) -> str: ...

    @abstractmethod
    def transfer_leadership(self, node: str) -> None: ...

    def start(self, node: str) -> None:
        self.processes[node] = start(node, at(node, self.command(node)))

    def is_ready(self, node: str) -> bool:
        return page(node, self.ready_path) is not None

    def metric(self, node: str, name: str, label: str = "") -> float | None:
        found = re.search(rf"(?m)^{name}\b\S*{label}\S* (\S+)$", page(node, "/metrics") or "")
        return float(found[1]) if found else None

    def leads(self, node: str) -> bool:
        status = Connection(node).call("maintenance/status")
        return bool(status.get("leader") == status["header"]["member_id"])

    def make_leader(self, node: str) -> None:
        def has_taken_over() -> bool:
            if not self.leads(node):
                self.transfer_leadership(node)
            return self.leads(node)

        wait_until(f"{node} leads", has_taken_over)


class Raftctl(Cluster):
    ready_path = "/readyz"
    applied_metric = "raftctl_applied_index"
    has_leader_metric = "raftctl_leader_known"

    def create(self) -> None:
        for node, host in NODES.items():
            flags = f"--prepare --name {node} --listen {host}:{NATIVE_PORT} --data-dir {node}/node"
            if self.processes:
                run(at(node, f"./server join - {flags}"), run("./server token create"))
            else:
                run(at(node, f"./server node --bootstrap --cluster bench {flags}"))
            self.start(node)
            run("./server status --wait healthy --timeout 50s")
        run('./server config set clients.app={"role":"client"}')
        run("./server cert issue --name app")
        issue_with_openssl("DNS:app")
        run("./server config set client_ca=openssl/ca.pem")

    def command(self, node: str) -> str:
        ports = f"--etcd {NODES[node]}:{ETCD_PORT} --http {NODES[node]}:{HTTP_PORT}"
        return f"./server node --data-dir {node}/node {ports} --etcd-name {FRONT}"

    def transfer_leadership(self, node: str) -> None:
        attempt(f"./server leader transfer --to {node}")


class Etcd(Cluster):
    ready_path = "/health"
    applied_metric = "etcd_server_proposals_applied_total"
    has_leader_metric = "etcd_server_has_leader"

    def create(self) -> None:
        issue_with_openssl(",".join(f"IP:{host}" for host in [FRONT, *NODES.values()]))
        shutil.copytree("openssl", "app")
        for node in NODES:
            self.start(node)

    def command(self, node: str) -> str:
        members = ",".join(f"{name}=http://{host}:2380" for name, host in NODES.items())
        peers, clients = f"http://{NODES[node]}:2380", f"https://{NODES[node]}:{ETCD_PORT}"
        # Pre-vote is the default from etcd 3.5 on.
        return f"""./server --name {node} --data-dir {node}/node --initial-cluster {members} --pre-vote
            --listen-peer-urls {peers} --initial-advertise-peer-urls {peers}
            --listen-client-urls {clients} --advertise-client-urls {clients}
            --listen-metrics-urls http://{NODES[node]}:{HTTP_PORT}
            --client-cert-auth --trusted-ca-file app/ca.pem --cert-file app/cert.pem --key-file app/key.pem"""

    def transfer_leadership(self, node: str) -> None:
        target = Connection(node).call("maintenance/status")["header"]["member_id"]
        for leader in [other for other in NODES if self.leads(other)]:
            Connection(leader).call("maintenance/transfer-leadership", targetID=target)


class Connection:
    """The benchmark's own client, over etcd's JSON API. A failed call raises OSError."""

    def __init__(self, node: str = HEALTHY, timeout: float = 20) -> None:
        tls = ssl.create_default_context(cafile="app/ca.pem")
        tls.load_cert_chain("app/cert.pem", "app/key.pem")
        self.http = http.client.HTTPSConnection(NODES[node], ETCD_PORT, timeout=timeout, context=tls)

    def call(self, path: str, **request: str) -> Any:
        try:
            self.http.request("POST", f"/v3/{path}", json.dumps(request))
            response = self.http.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException) as error:
            self.http.close()
            raise OSError(f"{path}: {error!r}") from error
        if response.status != 200:
            raise OSError(f"{path}: {body!r}")
        return json.loads(body)

    def put(self, key: str, value: bytes = b"x") -> None:
        self.call("kv/put", key=encode(key.encode()), value=encode(value))

    def versions(self, folder: str) -> dict[str, int]:
        found = self.call("kv/range", key=encode(f"{folder}/".encode()), range_end=encode(f"{folder}0".encode()))
        return {base64.b64decode(pair["key"]).decode(): int(pair["version"]) for pair in found.get("kvs", [])}


def issue_with_openssl(names: str) -> None:
    """Makes a CA and a certificate without a common name, which etcd's gRPC proxy would refuse to use."""
    Path("openssl").mkdir()
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365"
    run(f"{request} -subj /CN=ca -keyout ca.key -out openssl/ca.pem")
    run(
        f"{request} -subj /O=app -keyout openssl/key.pem -out openssl/cert.pem -CA openssl/ca.pem -CAkey ca.key"
        " -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=clientAuth,serverAuth"
        f" -addext subjectAltName={names}"
    )


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def page(node: str, path: str) -> str | None:
    connection = http.client.HTTPConnection(NODES[node], HTTP_PORT, timeout=5)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.read().decode() if response.status == 200 else None
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()
