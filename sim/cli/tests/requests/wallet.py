"""Accounts in files, behind one URL for each operation and behind `/rpc`. Its argument is a mode."""

import contextlib
import json
import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

outer = threading.RLock() if sys.argv[1] == "locked" else contextlib.nullcontext()
inner = threading.RLock()


def load(name):
    with contextlib.suppress(OSError), open(name) as file:
        return json.load(file)


def save(name, value):
    draft = f"draft{threading.get_ident()}"
    with open(draft, "w") as file:
        json.dump(value, file)
    os.replace(draft, name)


def create():
    save(name := os.urandom(8).hex(), 100)
    return 201, {"id": name}


def withdraw(name):
    with outer:
        with inner if sys.argv[1] == "split" else contextlib.nullcontext():
            if load(name) < 70:
                return 409, {}
        with inner:
            save(name, load(name) - 70)
        return 200, {}


def pay(name):
    """Keeps the balance right, but orders a payment even for the request that loses."""
    with outer:
        if load(name) >= 70:
            with open("payments", "a") as file:
                print(name, file=file)
        with inner:
            return withdraw(name)


def tip(jar):
    with outer:
        save(jar, (load(jar) or 0) + 5)
    return 200, {}


def show(name):
    return 200, {name if name == "total_paid" else "balance": load(name) or 0}


def export():
    return 200, "x" * 1_100_000


def fail():
    print("no such table: accounts", flush=True)
    return 500, {}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        print(self.headers.get("Authorization"), self.path, flush=True)
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        method, *arguments = self.path.partition("?")[0].split("/")[1:]
        if method == "rpc":
            method, arguments = json.loads(body).values()
        status, value = fail() if sys.argv[1] == "broken" else globals()[method](*arguments)
        body = json.dumps(value).encode()
        self.wfile.write(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

    do_POST = do_GET


ThreadingHTTPServer(("0.0.0.0", 80), Handler).serve_forever()
