"""Becomes a program, without privileges, in a root that has only the system directories and its own mounts."""

from __future__ import annotations

import ctypes
import json
import os
import signal
import socket
import struct

LIBC = ctypes.CDLL(None, use_errno=True)
ROOT = "/run/rig/root"
READ_ONLY, REMOUNT, BIND = 1, 32, 4096
# The descriptor over which the listener for system calls is sent. The filter lets that call pass.
CHANNEL = 999


def check(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def mount(source: str, target: str, kind: str = "", flags: int = 0) -> None:
    path = ROOT + target
    if flags & BIND and not os.path.isdir(source):
        if not os.path.exists(path):
            os.makedirs(os.path.dirname(path), exist_ok=True)
            open(path, "x").close()
    else:
        os.makedirs(path, exist_ok=True)
    check(LIBC.mount(os.fsencode(source), os.fsencode(path), kind.encode(), flags, None))
    if flags & READ_ONLY:
        check(LIBC.mount(None, os.fsencode(path), None, flags | REMOUNT, None))


def enter_root(readable: list[list[str]], writable: list[list[str]]) -> None:
    check(LIBC.unshare(0x20000))  # CLONE_NEWNS
    mount("root", "", "tmpfs")
    mount("proc", "/proc", "proc")
    devices = [[f"/dev/{it}"] * 2 for it in ("null", "zero", "random", "urandom")]
    for target, source in devices + writable:
        mount(source, target, flags=BIND)
    system = [[it, it] for it in ("/bin", "/etc", "/lib", "/lib64", "/sbin", "/sys", "/usr") if os.path.exists(it)]
    for target, source in system + readable:
        mount(source, target, flags=BIND | READ_ONLY)
    for name, target in ("fd", ""), ("stdin", "0"), ("stdout", "1"), ("stderr", "2"):
        os.symlink(f"/proc/self/fd/{target}", f"{ROOT}/dev/{name}")
    os.chdir(ROOT)
    check(LIBC.pivot_root(b".", b"."))
    check(LIBC.umount2(b".", 2))  # MNT_DETACH
    os.chdir("/data")


def report_calls(numbers: list[int], channel: int) -> None:
    """Installs a seccomp filter that stops at these calls, and sends its listener over `channel`."""
    load, jump_if_equal, return_, allow, notify = 0x20, 0x15, 6, 0x7FFF0000, 0x7FC00000
    code = [(load, 0, 0, 16), (jump_if_equal, len(numbers) + 1, 0, CHANNEL), (load, 0, 0, 0)]
    code += [(jump_if_equal, len(numbers) - index, 0, number) for index, number in enumerate(numbers)]
    code += [(return_, 0, 0, allow), (return_, 0, 0, notify)]
    buffer = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *it) for it in code))
    program = struct.pack("HP", len(code), ctypes.addressof(buffer))
    sender = socket.socket(fileno=os.dup2(channel, CHANNEL, inheritable=False))
    os.close(channel)
    # NEW_LISTENER, and on Linux 5.19 WAIT_KILLABLE_RECV, so that a signal does not repeat a report.
    listener = LIBC.syscall(317, 1, 8 | 32, program)
    socket.send_fds(sender, [b"."], [listener if listener >= 0 else check(LIBC.syscall(317, 1, 8, program))])


if __name__ == "__main__":
    launch = json.loads(os.environ["RIG_LAUNCH"])
    enter_root(launch["readable"], launch["writable"])
    if launch["calls"]:
        report_calls(launch["calls"], launch["channel"])
    for ignored in signal.SIGPIPE, signal.SIGXFSZ:
        signal.signal(ignored, signal.SIG_DFL)
    os.execve(launch["command"][0], launch["command"], launch["env"])
