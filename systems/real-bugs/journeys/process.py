"""Runs one command at a time, and counts the CPU time of every process that it starts."""

import ctypes
import os
import resource
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from cpu import process_tree

PR_SET_CHILD_SUBREAPER = 36
INTERRUPTS = {signal.SIGINT, signal.SIGTERM, signal.SIGHUP}


def descendants() -> dict[int, float]:
    tree = process_tree(os.getpid())
    del tree[os.getpid()]
    return tree


def cpu_seconds() -> float:
    """Returns the CPU time of all past and present descendants of this process."""
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    return ended.ru_utime + ended.ru_stime + sum(descendants().values())


@contextmanager
def running(command: list[str], directory: Path, env: dict[str, str], log: Path) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a command with its output in `log`.out and `log`.err. On leaving, it kills all descendants of this process."""
    # Otherwise init would adopt the workers of a killed command, and their time would be lost.
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "cannot adopt orphaned processes")
    with log.with_suffix(".out").open("w") as out, log.with_suffix(".err").open("w") as err:
        # In a session of its own, the command does not receive Ctrl-C, so it cannot report a shortened result.
        process = subprocess.Popen(command, cwd=directory, env=env, stdin=subprocess.DEVNULL, stdout=out, stderr=err, start_new_session=True)
    try:
        yield process
    finally:
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, INTERRUPTS)
        process.kill()
        process.wait()
        while remaining := descendants():
            for pid in remaining:
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            os.wait()
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
