#!/usr/bin/env python3
"""Performs Squall's operations on a key-value service that speaks HTTP.

Change `read` and `write` to match your service. They may use any client library, as long as it
does not resend writes. See docs/reference/workloads.md#client-programs in Squall's manual.
"""

from __future__ import annotations

import json
import sys
from http.client import HTTPConnection, HTTPException
from typing import Any


def read(connection: HTTPConnection, key: str) -> str | None:
    """Returns the value of `key`, or None if it has none."""
    status, body = request(connection, "GET", f"/kv/{key}")
    if status == 404:
        return None
    check(status, body)
    return body.strip()


def write(connection: HTTPConnection, key: str, value: str) -> None:
    """Sets `key` to `value`."""
    check(*request(connection, "PUT", f"/kv/{key}", value))


def transaction(connection: HTTPConnection, steps: list[dict[str, str]]) -> Any:
    """Performs all steps atomically. Returns the list for each `read`, and None for each `append`.

    A step has an `op`, a `key` and, for `append`, a `value`.
    This is called only if system.yaml lists `list-append: [txn]`.
    """
    status, body = request(connection, "POST", "/txn", {"steps": steps})
    check(status, body)
    return json.loads(body)


class Failed(Exception):
    """The operation had no effect, and never will."""


class Unknown(Exception):
    """The operation may have taken effect, or may still do so."""


def request(
    connection: HTTPConnection, method: str, path: str, body: str | dict[str, Any] | None = None
) -> tuple[int, str]:
    """Sends a request, and returns the response's status and body. A dict is sent as JSON."""
    if isinstance(body, dict):
        connection.request(method, path, json.dumps(body), {"Content-Type": "application/json"})
    else:
        connection.request(method, path, body)
    response = connection.getresponse()
    return response.status, response.read().decode(errors="replace")


def check(status: int, body: str) -> None:
    """Raises an exception unless the status means success."""
    # List a status here only if the service never applies a request that it answers with it.
    if status in (401, 403, 404, 405, 415, 422, 429):
        raise Failed(f"status {status}: {body}")
    if not 200 <= status < 300:
        raise Unknown(f"status {status}: {body}")


def perform(op: dict[str, Any]) -> Any:
    """Performs one operation on the node that Squall suggests, and returns its result."""
    node = op["node"]
    connection = HTTPConnection(node["host"], node["port"], timeout=op["timeout_ms"] / 1000)
    try:
        connection.connect()
    except OSError as error:
        raise Failed(f"cannot connect: {error}") from error
    try:
        if op["op"] == "read":
            return read(connection, op["key"])
        if op["op"] == "write":
            write(connection, op["key"], op["value"])
            return None
        if op["op"] == "txn":
            return transaction(connection, op["steps"])
        raise NotImplementedError(f"client.py does not implement `{op['op']}`")
    except (OSError, HTTPException) as error:
        raise Unknown(str(error)) from error
    finally:
        connection.close()


def main() -> None:
    """Reads one operation from each line of the input, and prints its outcome."""
    for line in sys.stdin:
        try:
            outcome = {"outcome": "ok", "value": perform(json.loads(line))}
        except Failed as error:
            outcome = {"outcome": "fail", "error": str(error)}
        except Unknown as error:
            outcome = {"outcome": "unknown", "error": str(error)}
        print(json.dumps(outcome), flush=True)


if __name__ == "__main__":
    main()
