"""An HTTP server on ZODB's FileStorage, with default settings. It packs the storage after every 200 writes."""

import os
import signal
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import count

import ZODB  # type: ignore[import-not-found]
from BTrees.OOBTree import OOBTree  # type: ignore[import-not-found]

db = ZODB.DB("Data.fs")
with db.transaction() as setup:
    if "items" not in setup.root():
        setup.root()["items"] = OOBTree()
writes = count(1)
# One writer at a time avoids conflict errors.
writer = threading.Lock()


def perform(method: str, key: str, body: bytes) -> bytes:
    if method == "GET":
        with db.transaction() as connection:
            return b" ".join(connection.root()["items"].values(key, key + "~"))
    with writer:
        with db.transaction() as connection:
            items = connection.root()["items"]
            if method == "DELETE":
                items.pop(key, None)
            else:
                items[key + body[:40].hex() if method == "POST" else key] = body
        if next(writes) % 200 == 0:
            db.pack()
    return b""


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
    with writer:
        db.close()
        os._exit(0)


signal.signal(signal.SIGTERM, stop)
ThreadingHTTPServer(("0.0.0.0", 8080), Handler).serve_forever()
