"""An HTTP server on DuckDB. Each statement commits by itself, and the process exits after a fatal error."""

import os
import signal
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import duckdb  # type: ignore[import-not-found]

db = duckdb.connect("data.duckdb", config={"threads": 1, "checkpoint_threshold": "64KB"})
db.execute("CREATE TABLE IF NOT EXISTS registers (key TEXT PRIMARY KEY, value TEXT)")
db.execute("CREATE TABLE IF NOT EXISTS members (key TEXT, value TEXT)")
lock = threading.Lock()


def perform(method: str, key: str, body: bytes) -> bytes:
    with lock:
        try:
            if method == "GET":
                table = "members" if key.startswith("/set/") else "registers"
                rows = db.execute(f"SELECT value FROM {table} WHERE key = ?", [key]).fetchall()
                return " ".join(value for (value,) in rows).encode()
            if method == "PUT":
                db.execute("INSERT OR REPLACE INTO registers VALUES (?, ?)", [key, body.decode()])
            elif method == "POST":
                db.execute("INSERT INTO members VALUES (?, ?)", [key, body.decode()])
            else:
                db.execute("DELETE FROM registers WHERE key = ?", [key])
            return b""
        except duckdb.FatalException as error:
            print(error, file=sys.stderr)
            os._exit(1)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def respond(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if len(body) != length:
            return
        try:
            status, reply = 200, perform(self.command, self.path + "/", body)
        except Exception as error:
            print(f"{self.command} failed: {error!r}", file=sys.stderr)
            status, reply = 500, repr(error).encode()
        self.wfile.write(b"HTTP/1.1 %d \r\nContent-Length: %d\r\n\r\n%s" % (status, len(reply), reply))

    do_GET = do_PUT = do_POST = do_DELETE = respond


def stop(*_: object) -> None:
    with lock:
        db.close()
        os._exit(0)


signal.signal(signal.SIGTERM, stop)
ThreadingHTTPServer(("0.0.0.0", 8080), Handler).serve_forever()
