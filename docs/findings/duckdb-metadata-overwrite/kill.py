"""Kills DuckDB while a checkpoint overwrites its first block, and opens the database again. It needs Linux and two CPUs.

Usage: python kill.py
"""

import os
import signal
import sys
import tempfile
import time

import duckdb  # type: ignore[import-not-found]

ATTEMPTS = 100
# The position of the checksum of the first block, which holds metadata.
CHECKSUM = 12288


def work(path: str, ready: int) -> None:
    try:
        db = duckdb.connect(path)
    except duckdb.Error as error:
        print(error, flush=True)
        return
    db.execute("CREATE TABLE IF NOT EXISTS t (i INTEGER)")
    # A larger catalog spreads the changes of a checkpoint over more of the block.
    db.execute(f"COMMENT ON TABLE t IS '{'x' * 100_000}'")
    db.execute("CHECKPOINT")
    os.write(ready, b"1")
    while True:
        db.execute("INSERT INTO t VALUES (1)")
        db.execute("CHECKPOINT")


def kill_at_overwrite(path: str, child: int) -> None:
    file = os.open(path, os.O_RDONLY)
    # Three rounds with the null signal warm up this code, so that the kill follows the change within microseconds.
    for number in 0, 0, 0, int(signal.SIGKILL):
        old, deadline = os.pread(file, 8, CHECKSUM), time.monotonic() + 0.2
        while os.pread(file, 8, CHECKSUM) == old and time.monotonic() < deadline:
            pass
        os.kill(child, number)
    os.close(file)


worker_cpu, killer_cpu = sorted(os.sched_getaffinity(0))[:2]
os.sched_setaffinity(0, {killer_cpu})
with tempfile.TemporaryDirectory(dir=".") as directory:
    database = f"{directory}/data.duckdb"
    for kills in range(ATTEMPTS):
        reader, writer = os.pipe()
        child = os.fork()
        if child == 0:
            try:
                os.sched_setaffinity(0, {worker_cpu})
                work(database, writer)
            finally:
                os._exit(1)
        os.close(writer)
        has_opened = os.read(reader, 1)
        os.close(reader)
        if has_opened:
            kill_at_overwrite(database, child)
        os.waitpid(child, 0)
        if not has_opened:
            sys.exit(f"DuckDB {duckdb.__version__} does not open the database after kill number {kills}")
print(f"the database survived {ATTEMPTS} kills")
