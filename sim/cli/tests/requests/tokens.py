"""`serve` rotates refresh tokens, and `test` is its suite. A token is a signature of the user and the time, in ticks of $TICK seconds.

A token expires after $LIFE seconds. It is checked and removed in two steps, which only a file `fixed` beside this one makes atomic.
"""

import contextlib
import hashlib
import http.client
import json
import os
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

IS_FIXED = os.path.exists(os.path.join(os.path.dirname(__file__), "fixed"))
LOCK = threading.Lock() if IS_FIXED else contextlib.nullcontext()


def issue(user):
    token = hashlib.sha256(f"{user} {time.time() // float(os.environ['TICK'])}".encode()).hexdigest()
    with open(token, "w") as file:
        json.dump([user, time.time() + float(os.environ["LIFE"])], file)
    return 200, {"token": token}


def refresh(token):
    try:
        with open(token) as file:
            user, end = json.load(file)
    except (FileNotFoundError, ValueError):
        return 401, {}
    if time.time() > end:
        return 401, {}
    with contextlib.suppress(FileNotFoundError):
        os.remove(token)
    return issue(user)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        with LOCK:
            status, reply = issue(body["user"]) if self.path == "/login" else refresh(body["token"])
        data = json.dumps(reply).encode()
        self.send_response(status)
        self.send_header("content-length", len(data))
        self.end_headers()
        self.wfile.write(data)


def post(path, **body):
    connection = http.client.HTTPConnection(*address)
    connection.request("POST", path, json.dumps(body))
    response = connection.getresponse()
    assert response.status == 200
    return json.load(response)["token"]


if sys.argv[1] == "serve":
    ThreadingHTTPServer(("0.0.0.0", 8080), Handler).serve_forever()
address = ("n1", 8080)
if sys.argv[1] == "own-server":
    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    address = server.server_address
post("/refresh", token=post("/login", user="ann"))
