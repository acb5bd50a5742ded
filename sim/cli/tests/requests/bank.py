"""A bank with logins, ids, times and a total that lags, and the store that has its data."""

import json
import os
import socket
import socketserver
import sys
import threading
import time

ROLE, BUG = sys.argv[1:]
data, sessions, total = {}, set(), [0]
lock, pool = threading.Lock(), threading.Semaphore(4)


def call(method, path, body=None):
    with socket.create_connection(("store", 80)) as link:
        text = json.dumps(body)
        link.sendall(f"{method} {path} HTTP/1.0\r\ncontent-length: {len(text)}\r\n\r\n{text}".encode())
        return json.loads(link.makefile("rb").read().partition(b"\r\n\r\n")[2])


def store(method, path, body, _token):
    with lock:
        if path == "/close":
            was_open = not data.get(body)
            data[body] = 1
            return 200, was_open
        if method == "DELETE":
            data[path] = 1
        elif path == "/set":
            data.update(body)
        elif method == "POST":
            data.update({key: data.get(key, 0) + amount for key, amount in body.items()})
        return 200, dict(data)


def api(method, path, body, token):
    if path == "/sessions":
        sessions.add(token := os.urandom(12).hex())
        return 201, {"token": token}
    if token not in sessions:
        return 401, {}
    if path == "/total":
        return 200, {"total": total[0]}
    if path == "/accounts":
        return 201, {"id": call("POST", "/add", {"last": 1})["last"], "created": time.time()}
    if path == "/transfers":
        changes = {str(body["from"]): -body["amount"], str(body["to"]): body["amount"]}
        for part in [dict([it]) for it in changes.items()] if BUG == "half-done" else [changes]:
            call("POST", "/add", part)
        return 200, {}
    account = path.split("/")[2]
    if method == "DELETE" and BUG == "ledger":
        return close_with_ledger(path)
    if method == "DELETE":
        closed = f"closed {account}"
        if call("GET", "/").get(closed) if BUG == "refund" else not call("POST", "/close", closed):
            return 404, {}
        call("POST", "/set", {closed: 1, f"refund {os.urandom(4).hex()}": 5})
        return 200, {}
    if body is None:
        with pool:
            balance = call("GET", "/").get(account, 0)
        return 200, {"id": int(account), "balance": balance, "now": int(time.time())}
    if BUG in ("lease", "idle-lock"):
        return deposit_with_weak_lock(account, body["amount"])
    if BUG == "moved":
        call("POST", "/add", {})
    if BUG in ("lost-update", "moved", "one-lock"):
        with lock if BUG == "one-lock" else threading.Lock():
            call("POST", "/set", {account: call("GET", "/").get(account, 0) + body["amount"]})
    else:
        call("POST", "/add", {account: body["amount"]})
    return 200, {}


def deposit_with_weak_lock(account, amount):
    """Goes on without the lock after a second, or if the pool is busy."""
    if is_idle := BUG == "lease" or pool.acquire(blocking=False):
        pool.release()
    has_lock = is_idle and lock.acquire(timeout=1 if BUG == "lease" else -1)
    call("POST", "/set", {account: call("GET", "/").get(account, 0) + amount})
    if has_lock:
        lock.release()
    return 200, {}


def close_with_ledger(path):
    is_closed = [call("GET", "/") for _ in range(3)][-1].get(path)
    if not is_closed:
        call("DELETE", path)
    with open("ledger", "a") as ledger:
        ledger.write("rejected\n" if is_closed else "refunded\n")
    return 404 if is_closed else 200, {}


def add_up():
    while True:
        time.sleep(20)
        total[0] = sum(amount for key, amount in call("GET", "/").items() if key.isdigit())


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        method, path, _ = self.rfile.readline().decode().split()
        headers = dict(line.decode().strip().split(": ") for line in iter(self.rfile.readline, b"\r\n"))
        body = json.loads(self.rfile.read(int(headers.get("content-length", 0))) or "null")
        try:
            status, result = globals()[ROLE](method, path, body, headers.get("token"))
        except (OSError, ValueError):
            status, result = 500, {}
        self.wfile.write(f"HTTP/1.0 {status} X\r\n\r\n{json.dumps(result)}".encode())


if ROLE == "api":
    threading.Thread(target=add_up).start()
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer(("0.0.0.0", 80), Handler).serve_forever()
