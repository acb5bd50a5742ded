"""Stores one charge for each idempotency key."""

import http.server
import json
import os
import sqlite3
import threading

from antithesis.assertions import always, sometimes

db = sqlite3.connect("payments.db", check_same_thread=False)
db.execute("pragma synchronous=extra")
db.execute("create table if not exists charges(order_id, key unique)")
lock = threading.Lock()


class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, value: object) -> None:
        body = json.dumps(value).encode()
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    def do_POST(self) -> None:
        _, order, key = self.path.split("/")
        with lock, db:
            added = db.execute("insert or ignore into charges values(?, ?)", (order, key)).rowcount
            (count,) = db.execute("select count(*) from charges where order_id = ?", (order,)).fetchone()
        if os.environ["ASSERTIONS"] == "enabled":
            always(count == 1, "an order is charged once", {"order": order, "charges": count})
            sometimes(added == 0, "a retry is recognized", {"order": order})
        self.reply("charged")

    def do_GET(self) -> None:
        with lock:
            orders = [order for (order,) in db.execute("select order_id from charges")]
        self.reply(orders)


http.server.ThreadingHTTPServer(("0.0.0.0", 8080), Handler).serve_forever()
