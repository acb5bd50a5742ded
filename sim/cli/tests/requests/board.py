"""Cards in SQLite. Each write has a race, unless a file `fixed` is beside this one. `board.py single` serves one connection at a time."""

import contextlib
import json
import os
import sqlite3
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer, ThreadingHTTPServer

IS_FIXED = os.path.exists(os.path.join(os.path.dirname(__file__), "fixed"))
LOCK = threading.Lock() if IS_FIXED else contextlib.nullcontext()


def sql(statement, *values):
    with contextlib.closing(sqlite3.connect("board.db", isolation_level=None, timeout=30)) as db:
        db.execute("create table if not exists cards (id integer primary key, name, color, note, owner)")
        return db.execute(statement, values).fetchall()


def serve(method, path, body, user):
    if path == ["cards"]:
        if sql("select 1 from cards where name = ?", body["name"]):
            return 409, {}
        return 201, {"id": sql("insert into cards values (null, ?, '', '', null) returning id", body["name"])[0][0]}
    rows = sql("select color, note, owner from cards where id = ?", path[1])
    if not rows:
        return 404, {}
    color, note, owner = rows[0]
    if method == "PATCH":
        sql("update cards set color = ?, note = ? where id = ?", body.get("color", color), body.get("note", note), path[1])
    elif method == "POST" and owner not in (None, user):
        return 409, {}
    elif method == "POST":
        sql("update cards set owner = ? where id = ?", user, path[1])
    return 200, {"color": color, "note": note} if method == "GET" else {}


class Handler(BaseHTTPRequestHandler):
    def answer(self):
        body = json.loads(self.rfile.read(int(self.headers["content-length"] or 0)) or "{}")
        with LOCK:
            status, reply = serve(self.command, self.path.split("/")[1:], body, self.headers["authorization"])
        data = json.dumps(reply).encode()
        self.send_response(status)
        self.send_header("content-length", len(data))
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = do_PATCH = answer


if __name__ == "__main__":
    (HTTPServer if "single" in sys.argv else ThreadingHTTPServer)(("0.0.0.0", 8080), Handler).serve_forever()
