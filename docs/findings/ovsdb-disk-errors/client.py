#!/usr/bin/python3 -S
"""A client for OVSDB. Each read also writes a row, because a transaction that only reads may be stale."""

from __future__ import annotations

import json
import socket
import sys
import time
from typing import Any

Json = dict[str, Any]


class Connection:
    def __init__(self) -> None:
        self.socket: socket.socket | None = None
        self.host = ""
        self.buffer = b""
        self.deadline = 0.0
        # Whether the current operation may have changed data.
        self.sent = False

    def open(self, op: Json) -> bool:
        """Connects to the operation's node if necessary, and returns whether the connection is new."""
        timeout, node = op["timeout_ms"] / 1000, op["node"]
        self.deadline = time.monotonic() + timeout
        if self.socket and self.host == node["host"]:
            return False
        self.close()
        self.socket, self.host = socket.create_connection((node["host"], node["port"]), timeout), node["host"]
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return True

    def close(self) -> None:
        if self.socket:
            self.socket.close()
        self.socket, self.buffer = None, b""

    def send(self, data: bytes) -> None:
        assert self.socket
        self.socket.sendall(data)

    def fill(self) -> None:
        assert self.socket
        self.socket.settimeout(max(self.deadline - time.monotonic(), 0.001))
        data = self.socket.recv(1 << 18)
        if not data:
            raise OSError("connection closed")
        self.buffer += data

    def line(self) -> str:
        while b"\r\n" not in self.buffer:
            self.fill()
        line, self.buffer = self.buffer.split(b"\r\n", 1)
        return line.decode(errors="replace")

    def block(self, size: int) -> bytes:
        while len(self.buffer) < size + 2:
            self.fill()
        data, self.buffer = self.buffer[:size], self.buffer[size + 2 :]
        return data


class Client(Connection):
    def transact(self, *steps: Json) -> list[Json]:
        self.sent = True
        params = ["db", *steps, {"op": "commit", "durable": True}]
        self.send(json.dumps({"method": "transact", "id": 1, "params": params}).encode())
        while True:
            try:
                message, end = json.JSONDecoder().raw_decode(self.buffer.decode())
            except ValueError:
                self.fill()
                continue
            self.buffer = self.buffer[end:]
            if message.get("method") == "echo":
                self.send(json.dumps({"id": message["id"], "result": message["params"], "error": None}).encode())
                continue
            errors = message["error"] or [result for result in message["result"] if result and "error" in result]
            if errors:
                raise OSError(json.dumps(errors))
            results: list[Json] = message["result"]
            return results

    def perform(self, op: Json) -> Any:
        self.open(op)

        def step(kind: str, key: str) -> Json:
            return {"op": kind, "table": "kv", "where": [["key", "==", key]]}

        def insert(key: str, value: str) -> Json:
            return {"op": "insert", "table": "kv", "row": {"key": key, "value": value}}

        key = op["key"]
        if op["op"] == "read":
            rows = self.transact(step("select", key), step("delete", "read"), insert("read", ""))[0]["rows"]
            values = [row["value"] for row in rows]
            if op["workload"] == "set":
                return values
            return values[0] if values else None
        if op["op"] == "write":
            self.transact(step("delete", key), insert(key, op["value"]))
        else:
            self.transact(insert(key, op["value"]))
        return None


def main() -> None:
    client = Client()
    for line in sys.stdin:
        client.sent = False
        try:
            outcome = {"outcome": "ok", "value": client.perform(json.loads(line))}
        except OSError as error:
            client.close()
            outcome = {"outcome": "unknown" if client.sent else "fail", "error": str(error)}
        print(json.dumps(outcome), flush=True)


if __name__ == "__main__":
    main()
