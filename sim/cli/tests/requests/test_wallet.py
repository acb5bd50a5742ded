"""One sequential test on one connection. Its arguments are the host and the kind of test."""

import base64
import json
import os
import socket
import sys
from http.client import HTTPConnection
from urllib.parse import quote

HOST, KIND = sys.argv[1:]
connection, headers, query = HTTPConnection(HOST, 80), {}, ""
if os.path.exists(dotenv := os.path.join(os.path.dirname(__file__), ".env")):
    with open(dotenv) as file:
        secrets = dict(line.strip().split("=", 1) for line in file)
    headers["Authorization"] = "Basic " + base64.b64encode(f"al:{secrets['PASSWORD']}".encode()).decode()
    headers["X-Token"] = secrets["API_TOKEN"]
    print(secrets)
    query = "?key=" + quote(secrets["API_KEY"], safe="")


def send(verb, method, *arguments):
    if KIND.startswith("rpc") and verb == "POST":
        connection.request(verb, "/rpc", json.dumps({"method": method, "params": arguments}), headers)
    else:
        connection.request(verb, "/".join(["", method, *arguments]) + query, None, headers)
    return json.loads(connection.getresponse().read())


if KIND == "own-server":
    with socket.create_server(("127.0.0.1", 80)) as server, socket.create_connection(("127.0.0.1", 80)) as client:
        client.sendall(b"POST / HTTP/1.0\r\n\r\n")
        with server.accept()[0] as served:
            served.recv(99)
            served.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
        assert client.recv(99)
elif KIND in ("total-paid", "rpc-tip"):
    before = send("GET", "show", "total_paid")["total_paid"]
    send("POST", "tip", "total_paid")
    assert send("GET", "show", "total_paid")["total_paid"] == before + 5
else:
    name = send("POST", "create")["id"]
    if KIND == "download":
        send("GET", "show", name)
        send("GET", "export")
    elif KIND == "upload":
        connection.request("POST", "/tip/jar", "x" * 1_100_000)
        connection.getresponse().read()
    send("GET" if KIND == "link" else "POST", "pay" if KIND == "payment" else "withdraw", name)
    assert send("GET", "show", name)["balance"] == 30
