"""A counter in PostgreSQL that can lose an increment. Usage: counter.py migrate | serve | test [HOST]

Without a host, the test starts its own server. It expects a new counter.
"""

import contextlib
import sys
import threading
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2


def sql(statement):
    with contextlib.closing(psycopg2.connect("")) as db, db, db.cursor() as cursor:
        cursor.execute(statement)
        return cursor.description and cursor.fetchone()[0]


class Handler(BaseHTTPRequestHandler):
    def answer(self):
        value = sql("select value from counters where id = 1")
        if self.command == "POST":
            sql(f"update counters set value = {value + 1} where id = 1")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"{}" if self.command == "POST" else str(value).encode())

    do_GET = do_POST = answer


if sys.argv[1] == "migrate":
    sql("create table counters as select 1 as id, 0 as value")
elif sys.argv[1] == "serve":
    ThreadingHTTPServer(("0.0.0.0", 8080), Handler).serve_forever()
else:
    if not sys.argv[2:]:
        threading.Thread(target=ThreadingHTTPServer(("127.0.0.1", 8080), Handler).serve_forever, daemon=True).start()
    url = f"http://{(sys.argv[2:] or ['127.0.0.1'])[0]}:8080/counter"
    urllib.request.urlopen(url, b"").read()
    assert urllib.request.urlopen(url).read() == b"1"
