"""Connects to an etcd port with six TLS clients, each of which builds and checks a chain in its own way.

Reads lines of `PORT DIRECTORY [DEPTH]`, where the depth is a setting for nginx. Answers each with a JSON object, which has
the error of every client that has failed.
"""

import json
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import grpc

HERE = Path(__file__).parent
REQUEST = b"GET /version HTTP/1.0\r\n\r\n"
TIMEOUT_S = 60
POLL_S = 0.005

# These start slowly, so each runs only once.
PROGRAMS: dict[str, list[str | Path]] = {
    "java": ["java", "-XX:-UsePerfData", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", HERE / "Probe.java"],
    "go": ["go", "run", HERE / "probe.go"],
    "node": ["node", HERE / "probe.js"],
}

NGINX = """
user root; daemon off; master_process off; pid pid; error_log stderr; events {{}}
http {{
    access_log off;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    server {{
        listen unix:{prefix}/socket;
        location / {{
            proxy_pass https://127.0.0.1:{port};
            proxy_ssl_name localhost;
            proxy_ssl_verify on;
            proxy_ssl_trusted_certificate "{identity}/ca.pem";
            proxy_ssl_certificate "{identity}/cert.pem";
            proxy_ssl_certificate_key "{identity}/key.pem";
            {setting}
        }}
    }}
}}
"""


def with_program(program: subprocess.Popen[str], port: str, identity: Path) -> str:
    assert program.stdin and program.stdout
    print(port, identity, file=program.stdin, flush=True)
    return program.stdout.readline().strip() or sys.exit(f"{program.args!r} has ended")


def with_openssl(port: str, identity: Path) -> str:
    options = "-quiet -verify_return_error -verify_hostname localhost -CAfile ca.pem -cert cert.pem -key key.pem"
    command = ["openssl", "s_client", "-connect", f"127.0.0.1:{port}", *options.split()]
    ran = subprocess.run(command, cwd=identity, input=REQUEST, capture_output=True, timeout=TIMEOUT_S, check=False)
    return "ok" if b" 200 " in ran.stdout else ran.stderr.decode()


def with_grpc(port: str, identity: Path) -> str:
    credentials = grpc.ssl_channel_credentials(
        *[(identity / f"{name}.pem").read_bytes() for name in ["ca", "key", "cert"]]
    )
    with grpc.secure_channel(f"127.0.0.1:{port}", credentials, [("grpc.enable_http_proxy", 0)]) as channel:
        try:
            channel.unary_unary("/etcdserverpb.Maintenance/Status")(b"", timeout=TIMEOUT_S)
        except grpc.RpcError as error:
            return str(error.details())
    return "ok"


def with_nginx(port: str, identity: Path, depth: str | None = None) -> str:
    with tempfile.TemporaryDirectory() as prefix, socket.socket(socket.AF_UNIX) as connection:
        setting = f"proxy_ssl_verify_depth {depth};" if depth else ""
        Path(prefix, "conf").write_text(NGINX.format(prefix=prefix, port=port, identity=identity, setting=setting))
        nginx = subprocess.Popen(["nginx", "-p", prefix, "-c", "conf", "-e", "stderr"], stderr=subprocess.PIPE)
        try:
            connection.settimeout(TIMEOUT_S)
            while connection.connect_ex(f"{prefix}/socket"):
                if nginx.poll() is not None:
                    sys.exit(f"nginx has ended: {nginx.communicate()[1].decode()}")
                time.sleep(POLL_S)
            connection.sendall(REQUEST)
            status = connection.makefile().readline()
        finally:
            nginx.kill()
            _, log = nginx.communicate()
    return "ok" if " 200 " in status else log.decode()


def main() -> None:
    programs = {
        name: subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        for name, command in PROGRAMS.items()
    }
    for line in sys.stdin:
        port, directory, *depth = line.split()
        identity = Path(directory).resolve()
        results = {name: with_program(program, port, identity) for name, program in programs.items()}
        results["openssl"] = with_openssl(port, identity)
        results["grpc"] = with_grpc(port, identity)
        results["nginx"] = with_nginx(port, identity, *depth)
        print(json.dumps({name: result for name, result in results.items() if result != "ok"}), flush=True)


if __name__ == "__main__":
    main()
