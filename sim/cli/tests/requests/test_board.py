"""Runs the tests that the arguments name. They expect an empty database, and without $HOST each starts its own server."""

import http.client
import json
import os
import sys
import threading

import board

ADDRESS = [os.environ.get("HOST"), 8080]


def call(method, path, body=None, status=200, user="ann"):
    connection = http.client.HTTPConnection(*ADDRESS, timeout=float(os.environ.get("TIMEOUT", "1000")))
    connection.request(method, path, body and json.dumps(body), {"authorization": user})
    response = connection.getresponse()
    assert response.status == status, f"{method} {path}: {response.status}"
    return json.load(response)


def create():
    card = call("POST", "/cards", {"name": "first"}, 201)["id"]
    call("POST", "/cards", {"name": "first"}, 409)
    call("GET", f"/cards/{card}")


def edit(field):
    """Inserts its card directly, and has a token that no response shows."""
    board.sql("insert into cards values (7, 'seventh', '', '', null)")
    user = os.urandom(8).hex()
    call("PATCH", "/cards/7", {field: "new"}, user=user)
    assert call("GET", "/cards/7", user=user)[field] == "new"


def claim():
    board.sql("insert into cards values (7, 'seventh', '', '', null)")
    call("POST", "/cards/7/claim")
    call("POST", "/cards/7/claim", status=409, user="bob")


def hook():
    with open(".env") as file:
        token = file.read().split("=")[1].strip()
    board.sql("insert into cards values (7, 'seventh', '', '', null)")
    call("POST", f"/cards/7/{token}")
    call("POST", f"/cards/7/{token}", status=409, user="bob")


def direct():
    assert board.serve("POST", ["cards"], {"name": "first"}, "ann")[0] == 201


def poll():
    """Keeps sending requests of its own, as a test that runs in parallel does."""

    def forever():
        while True:
            call("GET", "/cards/99", status=404)

    threading.Thread(target=forever, daemon=True).start()
    create()


TESTS = {"color": lambda: edit("color"), "note": lambda: edit("note")} | {it.__name__: it for it in [create, claim, hook, direct, poll]}
failures = 0
for name in sys.argv[1:]:
    if "HOST" not in os.environ:
        board.sql("delete from cards")
        server = board.ThreadingHTTPServer(("127.0.0.1", 0), board.Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        ADDRESS = server.server_address
    try:
        TESTS[name]()
    except TimeoutError:
        failures += 1
sys.exit(failures)
