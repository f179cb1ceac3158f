"""The ways from a client to the cluster."""

import contextlib
import re
from collections.abc import Iterator
from pathlib import Path

from bed import ETCD_PORT, FRONT, NODES, ROOT, SICK, log_of, peers_of, run, start, wait_until
from servers import Cluster

ROUTES = {"three": list(NODES.values()), "one": [NODES[SICK]], "balancer": [FRONT]}
PROXY = "127.0.0.1:23790"


def endpoints(route: str) -> str:
    if route == "proxy":
        return f"http://{PROXY}"
    return ",".join(f"https://{host}:{ETCD_PORT}" for host in ROUTES[route])


def start_balancer(cluster: Cluster) -> None:
    [config] = re.findall(r"(?s)# haproxy\.cfg\n(.*?)```", (ROOT / "docs/deploy/load-balancer.md").read_text())
    Path("haproxy.cfg").write_text(config.replace("/readyz", cluster.ready_path))
    start("haproxy", "haproxy -db -f haproxy.cfg")
    wait_until("the balancer listens", lambda: run(f"ss -Hltn sport {ETCD_PORT}"))


def nodes_taken_out() -> list[str]:
    """A node for each time that the balancer has found it not ready."""
    return re.findall(r"Server ready/(\w+) is DOWN", log_of("haproxy").read_text())


def start_proxy() -> None:
    tls = "--cacert app/ca.pem --cert openssl/cert.pem --key openssl/key.pem"
    start("proxy", f"etcd grpc-proxy start --listen-addr {PROXY} --endpoints {endpoints('three')} {tls}")
    wait_until("the proxy listens", lambda: run(f"ss -Hltn src {PROXY}"))


@contextlib.contextmanager
def only_to_sick_node() -> Iterator[None]:
    """Makes etcd clients begin at the node that will be sick. A single client would mostly miss it by chance."""
    healthy = ",".join(peers_of(SICK))
    run(f"iptables -A OUTPUT -d {healthy} -p tcp --syn --dport {ETCD_PORT} -j REJECT --reject-with tcp-reset")
    yield
    run("iptables -F OUTPUT")
