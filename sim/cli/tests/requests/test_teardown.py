"""Tests a correct counter in a thread. After a timeout, the teardown resets the counter and takes long.

The first argument is the timeout in seconds. The second is `socket`, or `runner` for a timeout that leaves
the connection open.
"""

import json
import os
import sys
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

TIMEOUT, OWNER = float(sys.argv[1]), sys.argv[2]
lock, passed = threading.Lock(), threading.Event()


def load():
    with open("count") as file:
        return int(file.read())


def save(value):
    with open("draft", "w") as file:
        file.write(str(value))
    os.replace("draft", "count")


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def reply(self, value):
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        with lock:
            self.reply({"count": load()})

    def do_POST(self):
        with lock:
            save(load() + 1)
        self.reply({"ok": True})


def call(data=None):
    timeout = TIMEOUT if OWNER == "socket" else None
    return json.load(urllib.request.urlopen("http://127.0.0.1:8080/count", data, timeout))


def test():
    call(b"")
    assert call()["count"] == 1
    passed.set()


save(0)
threading.Thread(target=ThreadingHTTPServer(("127.0.0.1", 8080), Handler).serve_forever, daemon=True).start()
threading.Thread(target=test, daemon=True).start()
has_passed = passed.wait(TIMEOUT * (1.01 if OWNER == "socket" else 1))
with lock:
    save(0)
if not has_passed:
    time.sleep(3)
    sys.exit(1)
