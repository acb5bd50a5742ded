"""A machine with its own network stack, on a bridge that has no route out."""

from __future__ import annotations

import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Callable, Sequence, TypeVar

from .common import WORK, NotReached, call, until, with_addresses, with_secrets
from .launch import LIBC, check

T = TypeVar("T")
NAMESPACES = {"net": 0x40000000, "uts": 0x04000000, "ipc": 0x08000000}
ENV = {"HOME": "/data", "TMPDIR": "/data", "TZ": "UTC", "PATH": "/opt/service/bin:/usr/local/bin:/usr/bin:/bin"}
# Programs run as the caller of sudo, or else as `nobody`.
USER = [int(os.environ.get(it, 0)) or 65534 for it in ("SUDO_UID", "SUDO_GID")]


@dataclass
class Program:
    """A command line. The executable and the mounts are paths on this computer, or relative to the system's directory."""

    executable: str
    args: list[str] = field(default_factory=list)
    env: dict[str, str] = field(default_factory=dict)
    mounts: dict[str, str] = field(default_factory=dict)
    # A command is repeated until it succeeds if `repeats` is set, for at most `timeout` seconds.
    repeats: bool = False
    timeout: float = 60

    def installed(self) -> tuple[str, list[tuple[str, str]]]:
        """Returns the executable's path for the program itself, and all mounts. A command leaves /opt/service to the service."""
        place = "/opt/command" if {"/opt/service", "/opt/service/bin"} & set(self.mounts) else "/opt/service"
        real, link = Path(self.executable).resolve(), Path(self.executable).name
        name = link if (real.parent / link).resolve() == real else real.name
        has_prefix = real.parent.name in ("bin", "sbin")
        mounts = [(place, str(real.parents[1])) if has_prefix else (f"{place}/bin", str(real.parent)), *self.mounts.items()]
        # A link such as node_modules may lead out of a mounted directory.
        for target, source in [it for it in mounts if os.path.isdir(it[1])]:
            for path in Path(source).iterdir():
                if path.is_symlink() and path.exists() and not any(path.resolve().is_relative_to(it) for it in (source, "/usr", "/etc")):
                    mounts.append((os.path.normpath(os.path.join(target, os.readlink(path))), str(path.resolve())))
        return f"{place}/{real.parent.name if has_prefix else 'bin'}/{name}", mounts


def create_bridge() -> None:
    call("ip", "link", "add", "lan", "type", "bridge")
    call("ip", "address", "add", "10.0.255.254/16", "dev", "lan")
    call("ip", "link", "set", "lan", "up")


def directory() -> Path:
    path = Path(tempfile.mkdtemp(dir=WORK))
    os.chown(path, *USER)
    return path


class Host:
    """A node's or a client's machine. Its processes are those in its network namespace."""

    def __init__(self, name: str, ip: str, logs: Path) -> None:
        self.name, self.ip, self.log = name, ip, logs / f"{name}.log"
        self.data = directory()
        self.unreachable: set[Host] = set()
        self.plug()

    def hardware_address(self, is_wrong: bool = False) -> str:
        return ":".join(f"{it:02x}" for it in (2, is_wrong, *socket.inet_aton(self.ip)))

    def plug(self) -> None:
        """Gives the host a new network stack, and empty temporary directories."""

        def create() -> dict[str, int]:
            check(LIBC.unshare(sum(NAMESPACES.values())))
            socket.sethostname(self.name)
            Path("/proc/sys/net/ipv4/ip_unprivileged_port_start").write_text("0")
            call("ip", "link", "add", "eth0", "address", self.hardware_address(), "type", "veth", "peer", "name", self.name, "netns", 1)
            call("ip", "address", "add", f"{self.ip}/16", "dev", "eth0")
            for link in "lo", "eth0":
                call("ip", "link", "set", link, "up")
            return {it: os.open(f"/proc/thread-self/ns/{it}", os.O_RDONLY) for it in NAMESPACES}

        with ThreadPoolExecutor(1) as thread:
            self.namespaces = thread.submit(create).result()
        self.temporary = {it: str(directory()) for it in ("/tmp", "/dev/shm", "/run")}
        for peer in list(self.unreachable):
            self.route(peer, False)
        call("ip", "link", "set", self.name, "master", "lan", "up")

    def unplug(self) -> None:
        call("ip", "link", "delete", self.name)

    def inside(self, function: Callable[[], T]) -> T:
        """Calls `function` in a thread that is on this host."""

        def enter() -> T:
            for descriptor in self.namespaces.values():
                check(LIBC.setns(descriptor, 0))
            return function()

        with ThreadPoolExecutor(1) as thread:
            return thread.submit(enter).result()

    def route(self, peer: Host, is_reachable: bool) -> None:
        """Packets to an unreachable peer go to an unused hardware address."""
        (self.unreachable.discard if is_reachable else self.unreachable.add)(peer)
        self.inside(lambda: call("ip", "neighbour", "replace", peer.ip, "dev", "eth0", "lladdr", peer.hardware_address(not is_reachable)))

    def renew_routes(self) -> None:
        """Applies the partitions to the current addresses of the peers."""
        self.inside(lambda: call("ip", "neighbour", "flush", "dev", "eth0", "nud", "all"))
        for peer in list(self.unreachable):
            self.route(peer, False)

    def reaches(self, peer: Host) -> bool:
        """Sends a datagram, and returns whether it arrives."""
        with self.inside(lambda: socket.socket(type=socket.SOCK_DGRAM)) as sender, peer.inside(lambda: socket.socket(type=socket.SOCK_DGRAM)) as receiver:
            receiver.bind((peer.ip, 0))
            receiver.settimeout(0.01)
            with suppress(OSError):
                sender.sendto(b".", receiver.getsockname())
                return bool(receiver.recv(1))
            return False

    def spawn(
        self, program: Program, has_pipes: bool = False, by_line: bool = False, calls: Sequence[int] = (), channel: int = 0,
    ) -> subprocess.Popen[bytes]:
        """Starts a program whose output goes to the log. `launch.report_calls` describes the last two arguments."""
        executable, mounts = program.installed()
        user = [shutil.which("setpriv"), "--no-new-privs", f"--reuid={USER[0]}", f"--regid={USER[1]}", "--clear-groups"]
        if not int(os.environ.get("SUDO_UID", 0)):
            # Root's own files may be private.
            user += ["--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"]
        env = {**ENV, **{name: with_secrets(with_addresses(value)) for name, value in program.env.items()}}
        # The program's libraries may not suit setpriv, so the loader's variables are set after it.
        loader = [f"{name}={env.pop(name)}" for name in list(env) if name.startswith("LD_")]
        unbuffer = ["/usr/bin/stdbuf", "-oL"] * by_line
        launch = {
            "command": [*user, *["/usr/bin/env"] * bool(loader), *loader, *unbuffer, executable, *map(with_secrets, map(with_addresses, program.args))],
            "env": env,
            "readable": [("/etc/hosts", str(WORK / "hosts")), *mounts],
            "writable": [("/data", str(self.data)), *self.temporary.items()],
            "calls": calls,
            "channel": channel,
        }
        with self.log.open("ab") as log:
            # A program may open /dev/stderr again.
            os.fchown(log.fileno(), *USER)
            return self.inside(lambda: subprocess.Popen(
                [sys.executable, "-IS", Path(__file__).with_name("launch.py")], env={**os.environ, "RIG_LAUNCH": json.dumps(launch)},
                stdin=subprocess.PIPE if has_pipes else subprocess.DEVNULL, stdout=subprocess.PIPE if has_pipes else log, stderr=log,
                pass_fds=[channel] * bool(calls), start_new_session=True,
            ))

    def succeeds(self, program: Program) -> bool:
        """Runs a command to its end."""

        def attempt() -> bool:
            process = self.spawn(program)
            until(lambda: process.poll() is not None, program.timeout)
            with suppress(ProcessLookupError):
                os.killpg(process.pid, 9)
            return process.wait() == 0

        return until(attempt, program.timeout * program.repeats, 0.2)

    def processes(self) -> list[int]:
        own, found = os.fstat(self.namespaces["net"]).st_ino, []
        for name in filter(str.isdigit, os.listdir("/proc")):
            with suppress(OSError):
                found += [int(name)] * (os.stat(f"/proc/{name}/ns/net").st_ino == own)
        return found

    def signal(self, number: int) -> bool:
        """Signals all processes, and returns whether there are any."""
        processes = self.processes()
        for process in processes:
            with suppress(ProcessLookupError):
                os.kill(process, number)
        return bool(processes)

    def kill_all(self) -> None:
        if not until(lambda: not self.signal(9), 30):
            raise NotReached(f"the processes of {self.name} did not end")
