"""The users of the etcd API. The Go clients log in with a password, and all others with the name in their certificate."""

import secrets

from bed import Bed


class Passwords:
    def __init__(self, bed: Bed) -> None:
        self.bed = bed
        bed.settings["etcd_password_login"] = True

    def etcdctl(self, *commands: str) -> None:
        """Runs the commands as the operator's admin, until one succeeds."""
        admin = '"$RAFTCTL_HOME"/prod/client'
        # etcdctl does not know the calendar, so it would take the certificates of the nodes for invalid.
        options = f"--insecure-skip-tls-verify --cert {admin}/cert.pem --key {admin}/key.pem"
        endpoints = ",".join(f"https://{endpoint}" for endpoint in self.bed.endpoints(uses_etcd=True))
        lines = [f"etcdctl {options} --endpoints {endpoints} {command}" for command in commands]
        self.bed.operator.insist(" || ".join(lines))

    def add_user(self, name: str, arguments: str) -> None:
        # An attempt with an unknown outcome may have added it.
        self.etcdctl(f"user add {arguments}", f"user get {name}")
        self.etcdctl(f"user grant-role {name} applications")

    def add_certificate_user(self, name: str) -> None:
        self.add_user(name, f"--no-password {name}")

    def enable(self, clients: list[str]) -> str:
        """Returns the password of the Go clients."""
        password = secrets.token_hex(16)
        self.etcdctl("role add applications", "role get applications")
        self.etcdctl("role grant-permission applications readwrite '' --prefix")
        self.add_user("root", f"root:{secrets.token_hex(16)}")
        self.add_user("holder", f"holder:{password}")
        for name in clients:
            self.add_certificate_user(name)
        self.etcdctl("auth enable")
        return password
