"""The Helm chart on tests/beds/kubernetes. The operator has a context, and applications use the Service."""

import json
import re
import secrets
import shlex
import time
from collections.abc import Callable
from pathlib import Path
from random import Random
from typing import Any

from bed import Bed, Node, write_secret
from ledger import Fault, Rule
from person import Operator
from terminal import Output, attempts

PROJECT = Path(__file__).resolve().parents[2]
SCRIPT = PROJECT / "tests/beds/kubernetes"
CHART = PROJECT / "packaging/helm/raftctl"
SERVICE = "prod-client.default.svc.cluster.local"
PODS = "-l app=prod"
# Five pods restart one at a time, and each takes at least 30 seconds.
WAIT_SECONDS = 420
# For how long the operator watches the pods before ending the outages that may block them.
OUTAGE_SECONDS = 25

# The life has a mount namespace of its own, so only its programs get the bed's name server.
LAUNCHER = """
trap '"$0" diagnose bed >pods.txt 2>&1; cp -r bed/root/var/log/pods pod-logs; "$0" down bed' EXIT
echo 'nameserver 10.9.0.1' >resolv.conf
mount --bind resolv.conf /etc/resolv.conf && "$0" up bed && "$0" run bed -- "$@"
"""


class KubernetesBed(Bed):
    store_host = "10.9.0.1"
    lacks = frozenset(
        # Kubernetes and the pods have no calendar.
        ["months", "shut-down"]
        # A pod keeps its name, and there is only one machine.
        + ["replace-node", "machines-return"]
        # It would interrupt Helm, and not raftctl.
        + ["interrupt"]
        # The kubelet would start the node again before the damage is done.
        + ["damage-file"]
        # These are written for nodes that raftctl starts itself, and whose disks and addresses the test controls.
        + ["power-cut", "full-disk", "frozen-disk", "new-addresses", "move-store", "empty-laptop", "locks", "logs"]
        + ["one-node", "pair", "external-ca", "passwords", "program", "large"]
    )

    @staticmethod
    def launcher(directory: Path) -> list[str]:
        return ["bash", "-c", LAUNCHER, str(SCRIPT)]

    def __init__(self, operator: Operator, kind: list[str]) -> None:
        super().__init__(operator, kind)
        self.image = ""
        self.backup_keys = ""
        self.has_context = False
        # When the cluster was lost, until there is a new one.
        self.lost_at = ""
        self.load_image("raftctl:first")
        operator.choices["E0310"] = self.replace_shared_secret

    def load_image(self, tag: str) -> None:
        build = shlex.join([str(PROJECT / "packaging/image.sh"), "bin/raftctl", tag])
        self.terminal.prepare(f"{build} | {shlex.quote(str(SCRIPT))} load bed")
        self.image = tag

    def host(self, node: Node) -> str:
        return f"{node.name}.prod.default.svc.cluster.local"

    def endpoints(self, uses_etcd: bool) -> list[str]:
        return [f"{SERVICE}:{2379 if uses_etcd else 7101}"]

    def pid(self, node: Node) -> int | None:
        """The life has a process namespace of its own, so this finds no pod of another bed."""
        for process in Path("/proc").glob("[0-9]*"):
            try:
                is_first_of_container = re.search(r"^NSpid:.*\t1$", (process / "status").read_text(), re.MULTILINE)
                if is_first_of_container and f"RAFTCTL_NODE_NAME={node.name}\0" in (process / "environ").read_text():
                    return int(process.name)
            except (FileNotFoundError, ProcessLookupError):
                continue
        return None

    def objects(self, selection: str) -> list[Any]:
        for _ in attempts(60):
            output = self.terminal.look(f"kubectl get {selection} -o json")
            if output.ok:
                return output.json()["items"]
        raise RuntimeError(str(output))

    def logs(self, option: str) -> str:
        return self.terminal.look(f"kubectl logs {PODS} --prefix --ignore-errors {option}").stdout

    def wait_until(self, what: str, is_done: Callable[[], object], rule: Rule = Rule.NO_WAY_OUT) -> None:
        self.terminal.note(f"the operator waits until {what}")
        for elapsed in attempts(WAIT_SECONDS):
            if is_done():
                return
            if elapsed > OUTAGE_SECONDS:
                self.operator.repair()
        raise Fault(rule, f"waited in vain until {what}:\n{self.logs('--tail=12')}")

    def is_rolled_out(self) -> bool:
        """Unlike `kubectl rollout status`, this also waits for pods that are being deleted."""
        stateful_set, *pods = self.objects("statefulsets,pods -l app.kubernetes.io/component=node")
        status = stateful_set["status"]
        return (
            status.get("observedGeneration") == stateful_set["metadata"]["generation"]
            and len(pods) == len(self.nodes)
            and all(is_ready(pod, status["updateRevision"]) for pod in pods)
        )

    def await_rollout(self) -> None:
        self.wait_until("all pods are up to date and ready", self.is_rolled_out)

    def apply(self) -> None:
        self.release()
        self.await_rollout()
        if not self.has_context:
            self.operator.insist(
                "kubectl exec prod-0 -- raftctl cert issue --role admin --name laptop --out - |"
                f" raftctl context add prod --endpoint {SERVICE}:7101 --identity -"
            )
            self.operator.insist("raftctl context use prod")
            self.has_context = True

    def release(self) -> None:
        # Whichever node an event has removed, a StatefulSet loses its last pod.
        self.nodes.sort(key=lambda node: node.role == "learner")
        for number, node in enumerate(self.nodes):
            node.name = f"prod-{number}"
        if self.voters() == self.nodes:
            self.write_file(len(self.nodes))
        else:
            self.write_file([{"name": node.name, "role": node.role} for node in self.nodes])
        self.store_backup_keys()
        config = {"etcd": "0.0.0.0:2379", "backup": {"restore": "auto", "old_key_file": None}}
        Path("values.yaml").write_text(json.dumps({"backupSecret": "prod-backup", "config": config}))
        self.operator.insist(
            f"helm upgrade --install prod {shlex.quote(str(CHART))} -f values.yaml --set image={self.image}"
            " --set-file clusterFile=prod.yaml,config.client_ca=company.pem"
        )

    def store_backup_keys(self) -> None:
        backup = self.settings["backup"]
        keys = "\n".join(Path(backup[name]).read_text() for name in ["key_file", "old_key_file"] if name in backup)
        if keys != self.backup_keys:
            self.backup_keys = keys
            write_secret("all.key", keys)
            self.store_secret("prod-backup", "backup-key=all.key,backup-credentials=credentials")

    def store_secret(self, name: str, files: str) -> None:
        create = f"kubectl create secret generic {name} --from-file={files} --dry-run=client -o yaml"
        self.terminal.prepare(f"{create} | kubectl apply -f -")

    def replace_shared_secret(self, refusal: Output) -> str:
        if "add --new-secret" not in refusal.stderr:
            self.operator.settle()
            return refusal.line
        write_secret("shared-secret", secrets.token_hex(32))
        self.store_secret("prod-peers", "secret=shared-secret")
        self.terminal.prepare(f'kubectl annotate pods {PODS} --overwrite secret-replaced="$(date +%s)"')
        return f"{refusal.line} --new-secret shared-secret"

    def kill(self, nodes: list[Node]) -> None:
        running = {node.name: pid for node in nodes if (pid := self.pid(node))}
        if running:
            self.terminal.run(f"kill -KILL {' '.join(map(str, running.values()))}  # {' '.join(running)}")

    def cut_off(self, node: Node, random: Random) -> None:
        address = self.terminal.look(f"kubectl get pod {node.name} -o jsonpath={{.status.podIP}}").stdout
        if not address:
            return
        to_peers = f"FORWARD -s {address}"
        from_peers = f"FORWARD -d {address}"
        # The API server, the kubelet, the store and the clients are on the node.
        to_node = f"INPUT -s {address}"
        rules = random.choice([[from_peers], [from_peers, to_peers], [from_peers, to_peers, to_node]])

        def change(option: str) -> None:
            for rule in rules:
                self.terminal.prepare(f"iptables --wait {option} {rule} -j DROP  # {node.name}")

        change("--insert")
        self.operator.repairs.append(lambda: change("--delete"))

    def lose_disk(self, node: Node) -> None:
        self.terminal.prepare(f"kubectl delete pvc data-{node.name} --wait=false")
        self.terminal.prepare(f"kubectl delete pod {node.name} --ignore-not-found --wait=false")
        self.await_rollout()

    def upgrade(self, raftctl: Path, random: Random) -> None:
        self.terminal.install(raftctl)
        self.load_image("raftctl:next")
        self.release()
        self.operator.repairs.insert(0, self.finish_upgrade)

    def finish_upgrade(self) -> None:
        # No rollout advances during a disaster, whose repair waits for it afterwards.
        if not self.lost_at:
            self.await_rollout()

    def lose(self, survivors: list[Node], random: Random) -> None:
        self.lost_at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        lost = [node for node in self.nodes if node not in survivors]
        names = [node.name for node in lost]
        self.terminal.prepare(f"kubectl delete pvc {' '.join(f'data-{name}' for name in names)} --wait=false")
        self.kill(lost)
        self.terminal.prepare(f"kubectl delete pod {' '.join(names)} --ignore-not-found --grace-period=1")

    def recover(self, survivors: list[Node]) -> str:
        return self.await_new_cluster(Rule.FAILING_ADVICE)

    def restore(self, archive: str) -> str:
        return self.await_new_cluster(Rule.BROKEN_PROMISE)

    def await_new_cluster(self, rule: Rule) -> str:
        """Approves the last plan in the log, until a pod has made the cluster. Returns the new lines of the log."""
        said = ""
        approved = ""

        def follow_log() -> object:
            nonlocal said, approved
            said = self.logs(f"--tail=-1 --since-time={self.lost_at}")
            approvals = re.findall(r"kubectl annotate .* raftctl/recover=.*", said)
            if approvals and approvals[-1] != approved:
                approved = approvals[-1]
                self.operator.insist(approved, depth=1)
            return re.search("has (recovered|restored) prod", said)

        self.wait_until("a pod has made the new cluster", follow_log, rule)
        self.terminal.log(said)
        self.operator.has_read += said
        self.lost_at = ""
        self.await_rollout()
        return said


def is_ready(pod: Any, revision: str) -> bool:
    return (
        "deletionTimestamp" not in pod["metadata"]
        and pod["metadata"]["labels"]["controller-revision-hash"] == revision
        and any(container["ready"] for container in pod["status"].get("containerStatuses", []))
    )
