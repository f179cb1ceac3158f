"""A stand-in for S3 on this machine. It prints its port, and then a line on stderr for each request."""

from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, urlsplit
from zlib import crc32

objects: dict[str, bytes] = {}


def listing(query: dict[str, str]) -> str:
    prefix = query.get("prefix", "")
    items = set()
    for key, content in objects.items():
        if not key.startswith(prefix) or key <= query.get("start-after", ""):
            continue
        folder, slash, _ = key.removeprefix(prefix).partition("/")
        if slash and "delimiter" in query:
            items.add(f"<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>")
        else:
            facts = f"<Size>{len(content)}</Size><LastModified>2026-01-01T00:00:00Z</LastModified>"
            items.add(f"<Contents><Key>{key}</Key>{facts}</Contents>")
    return f"<ListBucketResult>{''.join(sorted(items))}</ListBucketResult>"


class Store(BaseHTTPRequestHandler):
    def key(self) -> str:
        return urlsplit(self.path).path.removeprefix("/").partition("/")[2]

    def answer(self, status: int, body: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("ETag", f'"{crc32(objects.get(self.key(), b""))}"')
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        if self.key():
            self.answer(200 if self.key() in objects else 404, objects.get(self.key(), b""))
        else:
            self.answer(200, listing(dict(parse_qsl(urlsplit(self.path).query))).encode())

    def do_PUT(self) -> None:
        objects[self.key()] = self.rfile.read(int(self.headers["Content-Length"]))
        self.answer(200)

    def do_DELETE(self) -> None:
        objects.pop(self.key(), None)
        self.answer(200)


server = HTTPServer(("127.0.0.1", 0), Store)
print(server.server_port, flush=True)
server.serve_forever()
