"""Stops a node at its system calls, so that a fault can happen exactly there. It needs x86-64."""

from __future__ import annotations

import ctypes
import fcntl
import os
import re
import select
import struct
import threading
from contextlib import suppress
from pathlib import Path
from typing import Callable

from .common import until

# The kind of each call, and its files: `d` is a descriptor, `p` a path, and `a` a directory followed by a path.
CALLS = {
    **dict.fromkeys([0, 17, 19, 295], ("read", "d")),
    **dict.fromkeys([1, 18, 20, 40, 44, 46, 296, 307, 328], ("write", "d")),
    **dict.fromkeys([74, 75], ("sync", "d")),
    **dict.fromkeys([26, 162, 306], ("sync", "")),
    **dict.fromkeys([77, 285], ("truncate", "d")),
    76: ("truncate", "p"), 82: ("rename", "pp"), 264: ("rename", "aa"), 316: ("rename", "aa"),
    84: ("remove", "p"), 87: ("remove", "p"), 263: ("remove", "a"),
    83: ("create", "p"), 258: ("create", "a"), 86: ("create", "pp"), 265: ("create", "aa"),
    2: ("open", "p"), 257: ("open", "a"),
}
CHANGES = {"write", "sync", "rename", "truncate", "remove", "create"}
RECEIVE, SEND = 0xC0502100, 0xC0182101


def numbers(with_reads: bool) -> list[int]:
    return [number for number, (kind, _) in CALLS.items() if with_reads or kind != "read"]


def matches(pattern: str, path: str) -> bool:
    """`*` and `?` match within a name, and `**` across directories."""
    wildcards = {"**/": "(.*/)?", "**": ".*", "*": "[^/]*", "?": "[^/]"}
    parts = re.findall(r"\*\*/?|\\.|.", pattern)
    return bool(re.fullmatch("".join(wildcards.get(it) or re.escape(it[-1]) for it in parts), path))


class Call:
    """A system call that waits. Its `kinds` are empty unless it concerns the node's disk or another host."""

    def __init__(self, listener: int, notification: bytes) -> None:
        self.id, self.thread, _, self.number, _, _, *arguments = struct.unpack("QIIiIQ6Q", notification)
        self.listener, self.process, self.is_waiting = listener, Path(f"/proc/{self.thread}"), True
        self.kinds: set[str] = set()
        self.paths: list[str] = []
        with suppress(OSError, ValueError):
            self.decode(arguments)

    def decode(self, arguments: list[int]) -> None:
        kind, form = CALLS[self.number]
        descriptor, paths = arguments[0] & 0xFFFFFFFF, []
        for letter in form:
            base = ctypes.c_int(arguments.pop(0)).value if letter != "p" else -1
            path = os.readlink(self.process / (f"fd/{base}" if base >= 0 else "cwd"))
            if letter != "d":
                with (self.process / "mem").open("rb", buffering=0) as memory:
                    path = os.path.join(path, os.fsdecode(os.pread(memory.fileno(), 4096, arguments.pop(0)).partition(b"\0")[0]))
            paths.append(os.path.normpath(path))
        if kind == "write" and paths[0].startswith("socket:["):
            self.kinds = self.kinds_of_message(paths[0][8:-1])
            return
        self.paths = [os.path.relpath(it, "/data") for it in paths or ["/data"] if f"{it}/".startswith("/data/")]
        if self.paths and kind == "open":
            exists = os.path.exists(f"{self.process}/root{paths[0]}")
            self.kinds = {"truncate" if exists else "create"} if arguments[0] & (os.O_TRUNC if exists else os.O_CREAT) else set()
        elif self.paths:
            is_synced = kind == "write" and int((self.process / f"fdinfo/{descriptor}").read_text().split()[3], 8) & os.O_DSYNC
            self.kinds = {kind, "sync"} if is_synced else {kind}

    def kinds_of_message(self, inode: str) -> set[str]:
        """Clients have the addresses 10.0.1.N, the script 10.0.255.254, and nodes the others in 10.0.0.0/16."""
        for table in "tcp", "tcp6", "udp":
            for row in map(str.split, (self.process / "net" / table).read_text().splitlines()):
                if row[9] == inode:
                    local, remote = (it.partition(":")[0][-8:] for it in row[1:3])
                    is_sent = table == "udp" or (remote.endswith("000A") and not remote.endswith("FF000A") and remote != local)
                    return {"reply"} if remote.endswith("01000A") else {"send"} if is_sent else set()
        return set()

    def respond(self, errno: int = 0) -> None:
        """Lets the call run, or makes it fail without any effect."""
        self.is_waiting = False
        with suppress(OSError):  # The caller may have been killed.
            fcntl.ioctl(self.listener, SEND, struct.pack("QqiI", self.id, 0, -errno, not errno))

    def complete(self) -> None:
        """Lets the call run, and waits for its end. The node's other calls wait meanwhile."""

        def has_ended() -> bool:
            with suppress(OSError):
                state = (self.process / "syscall").read_text().split()[0]
                return state != "running" and (state != str(self.number) or "seccomp" in (self.process / "wchan").read_text())
            return True

        if self.is_waiting:
            self.respond()
            until(has_ended, 2, 0.0002)

    def hold(self, wait: Callable[[], object]) -> None:
        """Lets the call run once `wait` has returned. Other threads continue meanwhile."""

        def release() -> None:
            wait()
            self.respond()

        self.is_waiting = False
        threading.Thread(target=release, daemon=True).start()


Rule = Callable[[Call], None]


def serve(listener: int, rules: list[Rule]) -> None:
    """Shows each relevant call to the rules, until the program has ended."""
    poller = select.poll()
    poller.register(listener, select.POLLIN)
    while poller.poll()[0][1] & select.POLLIN:
        notification = bytearray(80)
        try:
            fcntl.ioctl(listener, RECEIVE, notification)
        except OSError:
            continue
        call = Call(listener, bytes(notification))
        # A rule may add another, which must see this call too.
        for rule in rules if call.kinds else []:
            rule(call)
        if call.is_waiting:
            call.respond()
