"""A node: its description, and the host on which its program runs."""

from __future__ import annotations

import os
import re
import socket
import subprocess
import threading
import time
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from . import calls
from .common import ADDRESSES, NotReached, with_addresses, with_secrets
from .disk import Disk
from .host import USER, Host, Program

ESCAPE = re.compile(r"\x1b(\[[0-?]*[ -/]*[@-~]|\][^\a\x1b\n]*(\a|\x1b\\)|[ -/]*[0-~])")


def contents(text: str) -> bytes:
    return with_secrets(with_addresses(text)).encode("latin-1")


@dataclass
class Node:
    """The description of a node. Patterns are searched for in the lines of its output."""

    name: str
    program: Program
    role: str = ""
    # The port that shows readiness if there is no `ready` pattern. Clients use it if `serves` is set.
    port: int = 0
    serves: bool = True
    ready: str = ""
    leader: str = ""
    not_leader: list[str] = field(default_factory=list)
    events: dict[str, str] = field(default_factory=dict)
    # The files of a new disk, and the command that then prepares it. Each character represents a byte.
    files: dict[str, str] = field(default_factory=dict)
    prepare: Program | None = None
    aliases: list[str] = field(default_factory=list)
    is_job: bool = False
    # Whether the program is started again if it exits before it has ever been ready, or after the faults.
    restarts: bool = False


class Machine(Host):
    """The host of a node."""

    def __init__(self, node: Node, logs: Path, intercepted: list[int]) -> None:
        super().__init__(node.name, f"10.0.0.{node.name[1:]}", logs)
        self.node, self.intercepted, self.first_ip = node, intercepted, self.ip
        # The address that /etc/hosts has for the node, which is that of its latest start.
        self.published_ip = self.ip
        # The contents with which each of the node's `files` was last written.
        self.written: dict[str, bytes] = {}
        self.rules: list[calls.Rule] = [self.note_message]
        self.process: subprocess.Popen[bytes] | None = None
        self.starts, self.started_at, self.log_offset = 0, 0.0, 0
        # These describe the time since the last start.
        self.has_sent = self.was_stopped = self.has_had_disk_error = False
        # The faults that it has had. Nodes with the same ones can swap their parts.
        self.faults: list[object] = []
        self.new_disk()

    def new_disk(self) -> None:
        self.disk, self.is_prepared = Disk(), False
        self.data = self.disk.data
        for name, text in self.node.files.items():
            (self.data / os.path.dirname(name)).mkdir(parents=True, exist_ok=True)
            if not name.endswith("/"):
                self.written[name] = contents(text)
                (self.data / name).write_bytes(self.written[name])
                (self.data / name).chmod(0o755 if text.startswith("#!") else 0o644)
        for path in self.data, *self.data.rglob("*"):
            os.chown(path, *USER)

    def refresh_files(self) -> None:
        """Writes the current addresses to those of the `files` that the program has not changed."""
        for name, earlier in self.written.items():
            path, self.written[name] = self.data / name, contents(self.node.files[name])
            if self.written[name] != earlier and path.is_file() and path.read_bytes() == earlier:
                with path.open("wb") as file:
                    file.write(self.written[name])
                    file.flush()
                    os.fsync(file.fileno())

    def change_address(self, ip: str) -> None:
        self.unplug()
        self.ip = ADDRESSES[self.first_ip] = ip
        self.plug()

    def start(self) -> None:
        self.kill_all()
        self.refresh_files()
        if not self.is_prepared:
            if self.node.prepare and not self.succeeds(self.node.prepare):
                raise NotReached(f"the preparation of {self.name} failed: {self.last_line()}")
            self.disk.sync()
            self.is_prepared = True
        elif self.has_had_disk_error and self.disk.is_read_only():
            # After an aborted journal, an operator would mount the disk again.
            self.disk.restore(self.disk.snapshot())
        with self.log.open("a") as log:
            self.starts += 1
            print(f"=== start {self.starts}", file=log, flush=True)
            self.log_offset, self.started_at = log.tell(), time.monotonic()
        self.has_sent = self.was_stopped = self.has_had_disk_error = False
        own, other = socket.socketpair()
        with own:
            with other:
                by_line = bool(self.node.ready or self.node.leader)
                self.process = self.spawn(self.node.program, by_line=by_line, calls=self.intercepted, channel=other.fileno())
            for listener in socket.recv_fds(own, 1, 1)[1] if self.intercepted else []:
                threading.Thread(target=calls.serve, args=(listener, self.rules), daemon=True).start()

    def kill(self) -> None:
        self.was_stopped = True
        self.kill_all()
        if self.process:
            self.process.wait()

    def cut_power(self) -> None:
        """No FIN or RST leaves the node, and it returns with an empty page cache."""
        # With the link gone first, every acknowledgement is older than the snapshot.
        self.unplug()
        self.signal(19)  # SIGSTOP
        snapshot = self.disk.snapshot()
        self.kill()
        self.disk.restore(snapshot)
        self.plug()

    def is_running(self) -> bool:
        """A program that exits with 0 may have left a daemon."""
        return self.process is not None and (self.process.poll() is None or (self.process.poll() == 0 and bool(self.processes())))

    def output(self) -> list[str]:
        """Returns the lines since the last start, without their escape sequences."""
        with self.log.open("rb") as log:
            log.seek(self.log_offset)
            return ESCAPE.sub("", log.read().decode(errors="replace")).splitlines()

    def last_line(self) -> str:
        # Rust ends its fatal errors with advice on backtraces.
        lines = (it for it in reversed(self.output()) if it.strip() and not it.startswith("note: run with `RUST_BACKTRACE"))
        return repr(next(lines, "")[:300])

    def count(self, pattern: str) -> int:
        return sum(bool(re.search(pattern, it)) for it in self.output())

    def is_ready(self) -> bool:
        if self.node.is_job:
            return self.process is not None and self.process.poll() == 0
        if not self.is_running():
            return False
        if self.node.ready:
            return self.count(self.node.ready) > 0
        if not self.node.port:
            return time.monotonic() > self.started_at + 1
        with suppress(OSError), socket.create_connection((self.ip, self.node.port), 1):
            return True
        return False

    def note_message(self, call: calls.Call) -> None:
        self.has_sent |= bool(call.kinds & {"send", "reply"})

    def is_recovering(self) -> bool:
        return self.starts > 1 and not (self.count(self.node.ready) if self.node.ready else self.has_sent)

    def term_as_leader(self) -> int:
        """Returns -1 unless the node's last word on its role is that it leads."""
        for line in reversed(self.output()) if self.node.leader and self.is_running() else []:
            if found := re.search(self.node.leader, line):
                return int(found.groupdict().get("term") or 0)
            if any(re.search(it, line) for it in self.node.not_leader):
                break
        return -1
