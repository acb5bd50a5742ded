#!/usr/bin/env python3
"""A key-value service on which CI tries the files of `squall init --binary`."""

import argparse
import sqlite3
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

parser = argparse.ArgumentParser()
parser.add_argument("--listen", required=True)
parser.add_argument("--no-sync", action="store_true")
parser.add_argument("--tls", help="a file with a certificate and its key")
args = parser.parse_args()

lock = threading.Lock()
db = sqlite3.connect("store.db", check_same_thread=False, isolation_level=None)
db.execute("pragma journal_mode = wal")
db.execute(f"pragma synchronous = {'normal' if args.no_sync else 'extra'}")
db.execute("create table if not exists kv (key primary key, value)")


class Handler(BaseHTTPRequestHandler):
    def respond(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        with lock:
            row = db.execute("select value from kv where key = ?", [self.path]).fetchone()
        self.respond(200, row[0]) if row else self.respond(404)

    def do_PUT(self):
        length = int(self.headers["Content-Length"])
        value = self.rfile.read(length)
        if len(value) < length:
            return
        with lock:
            db.execute("replace into kv values (?, ?)", [self.path, value])
        self.respond(204)


host, port = args.listen.split(":")
server = ThreadingHTTPServer((host, int(port)), Handler)
if args.tls:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(args.tls)
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.serve_forever()
