"""A sequential suite, which passes whatever bug the bank has."""

import json
import socket


def send(method, path, body=None, token="none"):
    with socket.create_connection(("api", 80)) as link:
        text = json.dumps(body) if body else ""
        link.sendall(f"{method} {path} HTTP/1.1\r\ntoken: {token}\r\ncontent-length: {len(text)}\r\n\r\n{text}".encode())
        return json.loads(link.makefile("rb").read().partition(b"\r\n\r\n")[2])


token = send("POST", "/sessions")["token"]
payer, payee = (send("POST", "/accounts", None, token)["id"] for _ in range(2))
send("POST", f"/accounts/{payer}/deposits", {"amount": 50}, token)
send("POST", "/transfers", {"from": payer, "to": payee, "amount": 30}, token)
assert [send("GET", f"/accounts/{it}", None, token)["balance"] for it in (payer, payee)] == [20, 30]
send("GET", "/total", None, token)
