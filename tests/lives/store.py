"""One S3 bucket in memory, which has the calendar's time and can be switched off."""

import hashlib
import re
import sys
import threading
import time
from dataclasses import dataclass
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.sax.saxutils import escape

from terminal import Calendar

PORT = 9000


@dataclass
class Object:
    data: bytes
    modified: float
    etag: str
    listed: str


class Store(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, host: str, calendar: Calendar) -> None:
        super().__init__((host, PORT), Handler)
        self.calendar = calendar
        self.objects: dict[str, Object] = {}
        self.is_down = False
        # The folders that are gone for good. Each stands for a store of its own.
        self.dead: set[str] = set()
        self.endpoint = f"http://{host}:{PORT}"
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request: Any, client_address: Any) -> None:
        # Killed nodes reset their connections.
        if not isinstance(sys.exception(), ConnectionError):
            super().handle_error(request, client_address)

    def put_if(self, key: str, data: bytes, etag: str | None, must_be_new: bool) -> Object | None:
        """A witness needs atomic conditional writes."""
        with self.lock:
            old = self.objects.get(key)
            if (must_be_new and old) or (etag and (not old or old.etag != etag)):
                return None
            return self.put(key, data)

    def put(self, key: str, data: bytes) -> Object:
        now = self.calendar.now()
        etag = f'"{hashlib.md5(data).hexdigest()}"'
        modified = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(now))
        fields = f"<LastModified>{modified}</LastModified><ETag>{etag}</ETag><Size>{len(data)}</Size>"
        stored = Object(data, now, etag, f"<Contents><Key>{escape(key)}</Key>{fields}</Contents>")
        self.objects[key] = stored
        return stored

    def listing(self, query: dict[str, str]) -> bytes:
        prefix = query.get("prefix", "")
        after = query.get("continuation-token") or query.get("start-after", "")
        rows = {}
        for key, stored in self.objects.copy().items():
            if not key.startswith(prefix):
                continue
            folder, slash, _ = key.removeprefix(prefix).partition("/")
            if slash and query.get("delimiter"):
                name = f"{prefix}{folder}/"
                rows[name] = f"<CommonPrefixes><Prefix>{escape(name)}</Prefix></CommonPrefixes>"
            else:
                rows[key] = stored.listed
        names = sorted(name for name in rows if name > after)
        page = names[: int(query.get("max-keys", 1000))]
        more = "<IsTruncated>false</IsTruncated>"
        if len(page) < len(names):
            more = f"<IsTruncated>true</IsTruncated><NextContinuationToken>{escape(page[-1])}</NextContinuationToken>"
        return f"<ListBucketResult>{more}{''.join(rows[name] for name in page)}</ListBucketResult>".encode()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Store

    def serve(self) -> None:
        url = urlsplit(self.path)
        key = unquote(url.path)[1:].partition("/")[2]
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        query = dict(parse_qsl(url.query))
        folder = (key or query.get("prefix", "")).partition("/")[0]
        if self.server.is_down or folder in self.server.dead or len(body) < length:
            self.answer(503, b"<Error><Code>ServiceUnavailable</Code></Error>", {})
        elif self.command == "PUT":
            if stored := self.server.put_if(key, body, self.headers["If-Match"], "If-None-Match" in self.headers):
                self.answer(200, b"", {"ETag": stored.etag})
            else:
                self.answer(412, b"<Error><Code>PreconditionFailed</Code></Error>", {})
        elif self.command == "DELETE":
            self.server.objects.pop(key, None)
            self.answer(204, b"", {})
        elif not key:
            self.answer(200, self.server.listing(query), {})
        elif stored := self.server.objects.get(key):
            self.send_object(stored)
        else:
            self.answer(404, b"<Error><Code>NoSuchKey</Code></Error>", {})

    do_GET = do_HEAD = do_PUT = do_DELETE = serve

    def send_object(self, stored: Object) -> None:
        headers = {"ETag": stored.etag, "Last-Modified": formatdate(stored.modified, usegmt=True)}
        wanted = re.fullmatch(r"bytes=(\d+)-(\d*)", self.headers.get("Range", ""))
        if not wanted:
            self.answer(200, stored.data, headers)
            return
        first = int(wanted[1])
        part = stored.data[first : int(wanted[2] or len(stored.data)) + 1]
        headers["Content-Range"] = f"bytes {first}-{first + len(part) - 1}/{len(stored.data)}"
        self.answer(206, part, headers)

    def answer(self, status: int, body: bytes, headers: dict[str, str]) -> None:
        self.send_response_only(status)
        self.send_header("Date", formatdate(self.server.calendar.now(), usegmt=True))
        self.send_header("Content-Length", str(len(body)))
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)
