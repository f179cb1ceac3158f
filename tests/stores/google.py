"""A bucket of Google Cloud Storage with its XML API on port 9000, and a metadata server on port 9001.

The file `rate` limits the bytes per second of all requests together. The file `silence` has the beginning of a name: the
next upload of such an object gets no answer, and the file is removed. While the file `busy` exists, the
metadata server refuses, until it removes that file. Each line of the output is one connection.
"""

import itertools
import json
import threading
import time
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit

PAGE_NAMES = 20
TOKEN_SECONDS = 60
SLICE_BYTES = 16 * 1024
objects: dict[str, tuple[int, bytes]] = {}
tokens = {"of-gcloud": float("inf")}
generations = itertools.count(1)
refusals = itertools.count()
store_lock = threading.Lock()
link_lock = threading.Lock()


def transfer(size: int) -> None:
    """Takes turns with other requests, as TCP connections do on a slow link."""
    for start in range(0, size, SLICE_BYTES):
        if Path("rate").exists():
            with link_lock:
                time.sleep(min(size - start, SLICE_BYTES) / int(Path("rate").read_text()))
            time.sleep(0.001)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, format: str, *args: object) -> None:
        pass

    def reply(self, status: int, body: bytes = b"", generation: int = 0) -> None:
        transfer(len(body))
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Last-Modified", formatdate(usegmt=True))
        # Only the generation tells two versions apart.
        self.send_header("ETag", '"tag"')
        self.send_header("x-goog-generation", str(generation))
        self.end_headers()
        self.wfile.write(body)


class Metadata(Handler):
    def do_GET(self) -> None:
        if self.headers["Metadata-Flavor"] != "Google":
            return self.reply(403)
        if Path("busy").exists():
            # The library tries the name of the server, and then its address.
            if next(refusals) % 2:
                Path("busy").unlink()
            return self.reply(429)
        token = f"token-{next(generations)}"
        tokens[token] = time.time() + TOKEN_SECONDS
        self.reply(200, json.dumps({"access_token": token, "expires_in": TOKEN_SECONDS}).encode())


def listing(query: dict[str, str]) -> bytes:
    prefix = query.get("prefix", "")
    after = query.get("continuation-token") or query.get("start-after", "")
    below = (key.removeprefix(prefix).partition("/") for key in objects if key.startswith(prefix))
    names = sorted(name for name in {prefix + first + slash for first, slash, _ in below} if name > after)
    rows = [
        f"<CommonPrefixes><Prefix>{name}</Prefix></CommonPrefixes>"
        if name.endswith("/")
        else f"<Contents><Key>{name}</Key><Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
        for name in names[:PAGE_NAMES]
    ]
    if len(names) > PAGE_NAMES:
        rows.append(f"<NextContinuationToken>{names[PAGE_NAMES - 1]}</NextContinuationToken>")
    return f"<ListBucketResult>{''.join(rows)}</ListBucketResult>".encode()


def error(status: int, code: str) -> tuple[int, bytes, int]:
    return status, f"<Error><Code>{code}</Code></Error>".encode(), 0


class Storage(Handler):
    def setup(self) -> None:
        super().setup()
        print("connection", flush=True)

    def serve(self) -> None:
        url = urlsplit(self.path)
        key = unquote(url.path).removeprefix("/backups").removeprefix("/")
        content = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        transfer(len(content))
        silence = Path("silence")
        if content and silence.exists() and f"/{silence.read_text().strip()}" in key:
            silence.unlink()
            threading.Event().wait()
        with store_lock:
            answer = self.carry_out(key, dict(parse_qsl(url.query)), content)
        self.reply(*answer)

    def carry_out(self, key: str, query: dict[str, str], content: bytes) -> tuple[int, bytes, int]:
        if tokens.get(self.headers.get("Authorization", "").removeprefix("Bearer "), 0) < time.time():
            return error(401, "AuthenticationRequired")
        if not key:
            return 200, listing(query), 0
        generation, stored = objects.get(key, (0, b""))
        if self.command == "PUT":
            if int(self.headers.get("x-goog-if-generation-match", generation)) != generation:
                return error(412, "PreconditionFailed")
            objects[key] = (next(generations), content)
            return 200, b"", objects[key][0]
        if not generation:
            return error(404, "NoSuchKey")
        if self.command == "DELETE":
            del objects[key]
            return 204, b"", 0
        return 200, stored, generation

    do_GET = do_PUT = do_DELETE = serve


threading.Thread(target=ThreadingHTTPServer(("127.0.0.1", 9001), Metadata).serve_forever).start()
ThreadingHTTPServer(("127.0.0.1", 9000), Storage).serve_forever()
