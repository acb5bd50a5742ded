"""A key-value and set server on PySyncObj. Reads go through the log.

Usage: server.py HOST PEER:PORT,...
"""

import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from pysyncobj import SyncObj, SyncObjConf, SyncObjConsumer, SyncObjException, replicated  # type: ignore[import-not-found]

ROLES = ["follower", "candidate", "leader"]


class Store(SyncObjConsumer):  # type: ignore[misc]
    def __init__(self) -> None:
        super().__init__()
        self.data: dict[str, bytes] = {}

    @replicated  # type: ignore[misc]
    def perform(self, method: str, path: str, body: bytes) -> bytes:
        if method == "GET":
            return self.data.get(path, b"")
        self.data[path] = body if method == "PUT" else self.data.get(path, b"") + body + b" "
        return b""


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def serve(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if len(body) < length:
            return
        try:
            status, reply = 200, store.perform(self.command, self.path, body, sync=True, timeout=5)
        except SyncObjException as error:
            status, reply = 500, str(error.errorCode).encode()
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(reply), reply))

    do_GET = do_PUT = do_POST = serve


def log_role(_: int, role: int) -> None:
    status = node.getStatus()
    print(f"now {ROLES[role]} in term {status['raft_term']}, with commit index {status['commit_idx']}")


store = Store()
conf = SyncObjConf(
    journalFile="journal",
    fullDumpFile="dump",
    logCompactionMinEntries=100,
    # The default is 5 s, which would be most of a failover.
    connectionRetryTime=0.5,
    onStateChanged=log_role,
)
node = SyncObj(sys.argv[1] + ":2380", sys.argv[2].split(","), conf, consumers=[store])
ThreadingHTTPServer((sys.argv[1], 8080), Handler).serve_forever()
