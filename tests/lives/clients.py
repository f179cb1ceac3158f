"""Who should have access, and who has lost it. Real connections show whether the cluster agrees."""

import base64
import json
import re
import shutil
import ssl
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

from advice import Complaint
from applications import Application, native_options
from bed import Bed
from ledger import Fault, Rule
from locks import Holder
from terminal import DAY, Output, attempts

NEW_KEY = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
# A check that passes so few days before an expiry has not announced it.
NOTICE_DAYS = 6


class Kind(Enum):
    NATIVE = "runs raftctl, which renews its identity"
    FILES = "only reads the files of its identity"
    COMPANY = "has a certificate of the company's CA"


@dataclass
class Client:
    name: str
    kind: Kind
    is_narrowed: bool = False

    @property
    def identity(self) -> Path:
        return Path("clients", self.name)


@dataclass
class Withdrawn:
    identity: Path
    reason: str
    was_tried: bool = False


class Clients:
    def __init__(self, bed: Bed, applications: list[Application], holder: Holder, company_days: int) -> None:
        self.bed = bed
        self.operator = bed.operator
        self.terminal = bed.terminal
        self.applications = applications
        self.holder = holder
        self.current: list[Client] = []
        self.withdrawn: list[Withdrawn] = []
        self.copies = 0
        self.expiries: dict[bytes, float] = {}
        # Clients whose lockout a command has announced without their names.
        self.warned: set[str] = set()
        self.company_days = company_days
        Path("clients").mkdir()
        self.new_company_ca()
        bed.settings["client_ca"] = "company.pem"
        self.operator.manual_steps["E0751"] = self.renew_named
        self.operator.manual_steps["E0753"] = lambda _: self.replace_company_ca()

    def of_kind(self, *kinds: Kind) -> list[Client]:
        return [client for client in self.current if client.kind in kinds]

    def without_application(self) -> list[Client]:
        busy = {application.client for application in self.applications}
        return [client for client in self.current if client.name not in busy]

    def declare(self, name: str, kind: Kind) -> Client:
        self.terminal.note(f"the client {name} {kind.value}")
        self.bed.settings["clients"][name] = {"role": "client"}
        self.current.append(Client(name, kind))
        return self.current[-1]

    def new_company_ca(self) -> None:
        subject = f"/CN=company-{self.terminal.calendar.days}"
        self.terminal.prepare(
            f"{NEW_KEY} -subj {subject} -days {self.company_days} -keyout company.key -out company.pem"
        )

    def replace_company_ca(self) -> None:
        self.new_company_ca()
        self.bed.apply()
        for client in self.of_kind(Kind.COMPANY):
            self.withdrawn.append(Withdrawn(self.copy(client), "its CA was removed from client_ca"))
            self.issue(client)

    def replace_company_ca_if_due(self) -> None:
        if self.days_left(Path("company.pem")) <= NOTICE_DAYS:
            self.replace_company_ca()

    def issue(self, client: Client) -> None:
        identity = client.identity
        if client.kind == Kind.COMPANY:
            identity.mkdir(exist_ok=True)
            self.terminal.prepare(
                f"{NEW_KEY} -subj /CN={client.name} -days 825 -CA company.pem -CAkey company.key"
                f" -addext basicConstraints=CA:FALSE -keyout {identity}/key.pem -out {identity}/cert.pem"
            )
            self.renew(client)
        else:
            signer = " --ca ca" if self.bed.has_external_ca else ""
            self.operator.insist(f"raftctl cert issue --name {client.name} --out {identity} --force{signer}")
            self.restart(client)

    def renew(self, client: Client) -> None:
        if client.kind == Kind.COMPANY:
            (client.identity / "ca.pem").write_text(self.operator.insist("raftctl cert show --pem").json()["pem"])
        elif self.bed.has_external_ca:
            # Only the holder of the CA key can renew it.
            self.issue(client)
            return
        else:
            options = native_options(client.identity, self.bed.endpoints(uses_etcd=False))
            self.operator.insist(f"raftctl cert rotate --client {options}")
        if client.kind != Kind.NATIVE:
            self.restart(client)

    def renew_named(self, complaint: Complaint) -> None:
        for client in self.current:
            if not re.search(rf"\b{client.name}\b", complaint.message):
                continue
            command = self.operator.command_for(complaint)
            if not command:
                self.issue(client)
                continue
            self.operator.insist(command, depth=1)
            if issued := re.search(r"--out (\S+)", command):
                self.terminal.prepare(f"mv {issued[1]}/* {client.identity} && rm -r {issued[1]}")
            self.restart(client)

    def restart(self, client: Client) -> None:
        for application in self.applications:
            if application.client == client.name:
                application.deploy(self.bed.endpoints(application.uses_etcd))
        if client.name == self.holder.client:
            self.holder.stop()
        # The cluster takes an identity for installed once it has connected. The next audit judges a failure.
        if client in self.without_application():
            any(self.read(client, endpoint, f"{client.name}/key").ok for endpoint in self.bed.endpoints(uses_etcd=True))

    def copy(self, client: Client) -> Path:
        """Keeps an identity as it is now, as a thief or a former colleague would."""
        self.copies += 1
        return shutil.copytree(client.identity, Path("copies", f"{self.copies}-{client.name}"))

    def days_left(self, certificate: Path) -> float:
        text = certificate.read_bytes()
        if text not in self.expiries:
            printed = self.terminal.look(f"openssl x509 -noout -enddate -in {certificate}").stdout
            self.expiries[text] = ssl.cert_time_to_seconds(printed.strip().removeprefix("notAfter="))
        return (self.expiries[text] - self.terminal.calendar.now()) / DAY

    def next_expiry(self) -> tuple[float, Path]:
        """The days until a client is locked out if nobody acts, and the certificate that expires then."""
        certificates = [client.identity / "cert.pem" for client in self.current]
        if self.of_kind(Kind.COMPANY):
            certificates.append(Path("company.pem"))
        return min((self.days_left(certificate), certificate) for certificate in certificates)

    def read_over_etcd(self, identity: Path, endpoint: str, key: str, trust: str) -> Output:
        """Reads the state of the node at that endpoint."""
        body = json.dumps({"key": base64.b64encode(key.encode()).decode(), "serializable": True})
        files = f"{trust} --cert {identity}/cert.pem --key {identity}/key.pem"
        return self.terminal.look(f"curl -sSf -m 10 {files} -d '{body}' https://{endpoint}/v3/kv/range")

    def read(self, client: Client, endpoint: str, key: str) -> Output:
        if client.kind == Kind.NATIVE:
            options = native_options(client.identity, self.bed.endpoints(uses_etcd=False))
            return self.terminal.look(f"raftctl scan {key} {options}")
        return self.read_over_etcd(client.identity, endpoint, key, f"--cacert {client.identity}/ca.pem")

    def was_announced(self, client: Client) -> bool:
        # No node knows which `ca.pem` these have. So an old one must fail as soon as a command drops its CA.
        drops_ca = r"only \w+ is trusted now|in their ca.pem now|no longer serves the clients of the CA"
        if client.kind == Kind.COMPANY and re.search(drops_ca, self.operator.has_read):
            return True
        # A warning about "any of" the declared clients names no particular one.
        warning = re.search(rf"warning: (?!.*any of).*\b{client.name}\b", self.operator.has_read)
        return client.name in self.warned or bool(warning)

    def audit_current(self, endpoint: str) -> None:
        for client in self.current:
            may_be_locked_out = self.was_announced(client)
            for _ in attempts(20):
                output = self.read(client, endpoint, f"{client.name}/key")
                if output.ok:
                    break
                if may_be_locked_out:
                    self.issue(client)
                    may_be_locked_out = False
            else:
                raise Fault(Rule.LOCKED_OUT, str(output))
            if client.is_narrowed and self.read(client, endpoint, "other/key").ok:
                raise Fault(Rule.REGAINED_ACCESS, f"{client.name} reads outside its prefix")
        self.warned.clear()
        self.operator.has_read = ""

    def audit_withdrawn(self, endpoint: str, is_thorough: bool) -> None:
        """Tries all identities, or those that have not been tried yet."""
        self.withdrawn = [one for one in self.withdrawn if self.days_left(one.identity / "cert.pem") > 0]
        for one in self.withdrawn:
            if one.was_tried and not is_thorough:
                continue
            one.was_tried = True
            key = one.identity.name.partition("-")[2] + "/key"
            # A thief does not verify the node, or gets its public CA.
            shutil.copy("clients/jobs/ca.pem", one.identity)
            options = native_options(one.identity, self.bed.endpoints(uses_etcd=False))
            for output in [
                self.read_over_etcd(one.identity, endpoint, key, "--insecure"),
                self.terminal.look(f"raftctl put {key} stolen {options} --timeout 2s"),
            ]:
                if output.ok:
                    raise Fault(Rule.REGAINED_ACCESS, f"`{output.line}` succeeds, although {one.reason}")
