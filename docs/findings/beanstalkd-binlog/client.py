#!/usr/bin/python3 -S
"""A client for beanstalkd. Each queue is a tube, and the only set holds all jobs."""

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
    tube = "default"

    def call(self, command: str, *expected: str) -> list[str]:
        self.send(command.encode() + b"\r\n")
        words = self.line().split()
        if words[0] not in expected:
            raise OSError(" ".join(words))
        return words

    def jobs(self) -> list[str]:
        """Returns the bodies of all jobs, none of which may be reserved or deleted."""
        statistics = self.block(int(self.call("stats", "OK")[1])).decode()
        count = int(statistics.split("current-jobs-ready:")[1].split()[0])
        bodies: list[str] = []
        job = 0
        while len(bodies) < count:
            job += 1
            words = self.call(f"peek {job}", "FOUND", "NOT_FOUND")
            if words[0] == "FOUND":
                bodies.append(self.block(int(words[2])).decode(errors="replace"))
        return bodies

    def perform(self, op: Json) -> list[str] | str | None:
        if self.open(op):
            self.tube = "default"
        if self.tube != op["key"]:
            self.call(f"use {op['key']}", "USING")
            self.call(f"watch {op['key']}", "WATCHING")
            self.call(f"ignore {self.tube}", "WATCHING")
            self.tube = op["key"]
        if op["op"] == "read":
            return self.jobs()
        if op["op"] in ("enqueue", "add"):
            self.sent = True
            self.call(f"put 0 0 5 {len(op['value'])}\r\n{op['value']}", "INSERTED")
            return None
        words = self.call("reserve-with-timeout 0", "RESERVED", "TIMED_OUT")
        if words[0] == "TIMED_OUT":
            return None
        value = self.block(int(words[2])).decode(errors="replace")
        self.sent = True
        self.call(f"delete {words[1]}", "DELETED")
        return value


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
