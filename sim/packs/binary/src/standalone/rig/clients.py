"""Performs the operations of operations.json, and records their outcomes."""

from __future__ import annotations

import json
import math
import os
import select
import socket
import subprocess
import threading
import time
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from . import grpc, resp, s3, sql, web
from .common import ADDRESSES, WORK, Json, Malformed, NotSent
from .host import Host, Program
from .node import Machine

# These can be sent again after an unknown outcome.
REPEATABLE = ("read", "dump", "write", "add", "delete")

STORES = {"redis": resp.perform, "postgresql": sql.on_postgresql, "mysql": sql.on_mysql, "s3": s3.perform}


@dataclass
class Record:
    """An operation with its real times. It is `open` if an attempt may take effect at any later time."""

    op: Json
    began: float
    succeeded: float = math.inf
    is_open: bool = False
    value: Any = None
    error: str = ""
    # The problem of the first result that the operation cannot have.
    malformed: str = ""

    def is_ok(self) -> bool:
        return self.succeeded < math.inf


class Client(Host):
    """The host of a client."""

    def __init__(self, name: str, number: int, logs: Path, protocol: Json, programs: dict[str, Program]) -> None:
        super().__init__(name, f"10.0.1.{number}", logs)
        self.protocol, self.programs = protocol, programs
        self.idle: list[subprocess.Popen[bytes]] = []
        self.prepared: list[Json] = []
        self.lock = threading.Lock()

    def connect(self, host: str, port: int, timeout: float) -> socket.socket:
        rows = map(str.split, (WORK / "hosts").read_text().splitlines())
        connection = self.inside(socket.socket)
        connection.settimeout(timeout)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            connection.connect((next((it[0] for it in rows if host in it), "0.0.0.0"), port))
        except OSError as error:
            connection.close()
            raise NotSent(f"cannot connect: {error}") from error
        return connection

    def forget_programs(self) -> None:
        """Ends the client programs that wait, so that the next one gets the current addresses."""
        with self.lock:
            while self.idle:
                self.idle.pop().kill()

    def attempt(self, record: Record, node: Machine, timeout: float) -> bool:
        """Sends the operation once, and returns whether it succeeded."""
        try:
            record.value = self.perform(record.op, node, timeout)
            record.succeeded = time.monotonic()
        except (OSError, ValueError) as error:
            record.error = f"{node.name}: {error}"
            if isinstance(error, Malformed):
                record.malformed = record.malformed or record.error
            record.is_open |= not isinstance(error, NotSent)
        return record.is_ok()

    def perform(self, op: Json, node: Machine, timeout: float) -> object:
        def connect(host: str = node.ip, port: int = node.node.port) -> socket.socket:
            return self.connect(host, port, timeout)

        if "command" in op:
            program = self.programs[op["command"]]
            if not self.succeeds(replace(program, env={"SQUALL_EXECUTION": str(op["number"]), **program.env})):
                raise OSError("the command failed")
            return None
        if self.protocol["name"] == "json-lines":
            return self.ask_program(op, node, timeout)
        if self.protocol["name"] == "etcd":
            with connect() as connection:
                return grpc.perform(connection, op)
        if store := STORES.get(self.protocol["name"]):
            return store(connect, self.protocol["store"], {**op["request"], "is_final": op.get("is_final", False)})
        templates = self.protocol["templates"]
        with self.lock:
            for index, request in enumerate(op.get("setup", [])):
                if request not in self.prepared:
                    if web.perform(connect, request, templates[f"setup {index}"])[0] not in ("ok", "conflict"):
                        raise NotSent("a setup request failed")
                    self.prepared.append(request)
        template = templates[f"{op['workload']} {op['op']}"]
        meaning, response = web.perform(connect, op["request"], template)
        if meaning in ("fail", "unknown"):
            raise (NotSent if meaning == "fail" else OSError)(f"status {response.status}: {response.body[:100]!r}")
        return web.result(meaning, response, template)

    def ask_program(self, op: Json, node: Machine, timeout: float) -> object:
        """Writes the operation as a line of JSON to the client program, and reads its outcome."""
        program, addresses = self.programs["client"], dict(ADDRESSES)
        with self.lock:
            process = self.idle.pop() if self.idle else None
        if process is None or process.poll() is not None:
            process, timeout = self.spawn(replace(program, env={"SQUALL_CLIENT": self.name, **program.env}), has_pipes=True, by_line=True), timeout + 2
        assert process.stdin and process.stdout
        line = {**op["line"], "id": op["number"], "node": {**self.protocol["nodes"][node.name], "host": node.ip}, "timeout_ms": int(timeout * 1000)}
        process.stdin.write(json.dumps(line).encode() + b"\n")
        process.stdin.flush()
        text, deadline = b"", time.monotonic() + timeout + 1
        while not (text.strip() and text.endswith(b"\n")):
            is_readable = select.select([process.stdout], [], [], max(0, deadline - time.monotonic()))[0]
            if not is_readable or not (part := os.read(process.stdout.fileno(), 1 << 20)):
                process.kill()
                raise OSError("the client program gave no outcome")
            text += part
        if addresses == ADDRESSES:
            self.idle.append(process)
        else:
            process.kill()
        outcome = json.loads(text)
        if outcome["outcome"] != "ok":
            raise (NotSent if outcome["outcome"] == "fail" else OSError)(outcome.get("error"))
        if outcome.get("error"):
            raise OSError(f"an `ok` outcome has the error {outcome['error']!r}")
        return outcome.get("value")
