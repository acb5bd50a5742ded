"""The ways in which a run can fail. A script looks for one, and each returns what it has observed, if anything."""

from __future__ import annotations

import math
import re
import signal
import sys
import time
import zlib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from typing import Callable

from .clients import Record
from .cluster import PATIENCE
from .common import Json, NotReached, short, until
from .node import Machine
from .run import Run
from .web import as_text

Symptom = Callable[[Run], "str | None"]

# The wait for service in a run that fails just as an earlier one did.
REPEAT_SECONDS = 10.0


@dataclass
class Exit:
    """A node exits by itself, although its disk has had no error since it started, or with a segmentation or an arithmetic fault."""

    name: str

    def __call__(self, run: Run) -> str | None:
        node = run.nodes[self.name]
        until(lambda: node.is_ready() or not node.is_running(), PATIENCE, 0.02)
        if not until(lambda: not node.is_running(), 3) or node.was_stopped or not node.process:
            return None
        is_trap = any(node.process.poll() in (-number, 128 + number) for number in (signal.SIGSEGV, signal.SIGFPE))
        if node.has_had_disk_error and not is_trap:
            raise NotReached(f"{node.name} exited after a disk error, which may be deliberate")
        return f"{node.name} exited with status {node.process.poll()} after printing {node.last_line()}"


@dataclass
class NoService:
    """Without any fault, one node or every node fails a request for so many seconds.

    Once a run has waited that long, a later one with the same errors waits only `REPEAT_SECONDS`."""

    seconds: float
    on_every_node: bool = True

    def __call__(self, run: Run) -> str | None:
        def error_of(node: Machine, seconds: float) -> str:
            record, probe = Record(run.data["probe"] or {}, 0), run.data["probe"]

            def serves() -> bool:
                return run.clients[probe["client"]].attempt(record, node, max(2, run.data["timeout"])) if probe else node.is_ready()

            # Nothing starts such a node again.
            until(lambda: serves() or not (node.is_running() or node.node.restarts), seconds, 0.2)
            is_served = record.is_ok() if probe else node.is_ready()
            return "" if is_served else record.error or f"{node.name}: not ready"

        def outage(seconds: float) -> list[str]:
            print(f"waiting up to {seconds:g} s for service", file=sys.stderr, flush=True)
            with ThreadPoolExecutor(len(nodes)) as threads:
                errors = list(filter(None, threads.map(error_of, nodes, [seconds] * len(nodes))))
            return errors if len(errors) == len(nodes) or not self.on_every_node else []

        run.settle()
        nodes, began = run.serving() if run.data["probe"] else list(run.nodes.values()), time.monotonic()
        first = min(self.seconds, REPEAT_SECONDS) if run.hint and not run.is_control else self.seconds
        errors = outage(first)
        is_repeat = first < self.seconds and digest(errors) == run.hint
        if errors and first < self.seconds and not is_repeat:
            errors = outage(self.seconds - first)
        if not errors:
            return None
        run.hint = digest(errors)
        note = ", as in an earlier run that waited until the deadline or an exit" * is_repeat
        return f"{len(errors)} of {len(nodes)} nodes did not serve for {time.monotonic() - began:.0f} s after the faults{note}: {errors[0]!r}"


def digest(errors: list[str]) -> int:
    """Returns a positive number that identifies `errors`, whatever numbers they contain."""
    return 1 + zlib.crc32(repr(sorted(re.sub(r"\d+", "", it) for it in errors)).encode())


def read_all(run: Run, nodes: list[Machine] | None = None) -> list[Record]:
    reads = [run.perform({**it, "is_final": True}, nodes) for it in run.data["reads"]]
    if failed := next((it for it in reads if not it.is_ok()), None):
        raise NotReached(f"the final read of {failed.op['key']!r} failed: {failed.error!r}")
    return reads


def shown_by(read: Record) -> list[str | None]:
    """Returns the members of a set or a list, or the one value of a register."""
    members = (read.value or []) if read.op["workload"] in ("set", "list-append") else [read.value]
    return [None if it is None else as_text(it) for it in members]


def contradiction(read: Record, records: list[Record], trusts_reads: bool = True) -> str | None:
    """Describes a write that `read` lacks although it was acknowledged or seen before, or a value that nobody wrote."""
    key, workload = read.op["key"], read.op["workload"]
    own = [it for it in records if it.op["key"] == key and (it.is_ok() or it.is_open or not it.error)]
    writes = [it for it in own if it.op["op"] != "read" and not (it.op["op"] == "cas" and it.value is False)]
    seen = {value for it in own if trusts_reads and it.op["op"] == "read" and it.succeeded < read.began for value in shown_by(it)} - {None}
    earlier = [it for it in writes if it.succeeded < read.began or it.op.get("value") in seen]
    if workload == "counter":
        is_possible = len(earlier) <= int(read.value or 0) <= len(writes)
        return None if is_possible else f"{key!r} is {short(read.value)} after {len(earlier)} acknowledged increments of {len(writes)}"
    shown, written = shown_by(read), {None, *(it.op.get("value") for it in writes)}
    has_transactions = any("steps" in it.op for it in records)
    if invented := [it for it in shown if it not in written and not has_transactions]:
        return f"{key!r} has {short(invented[0])}, which nobody wrote"
    if workload == "list-append" and len(set(shown)) < len(shown):
        return f"{key!r} has a value twice"
    if workload != "register":
        lost = sorted({it.op["value"] for it in earlier}.difference(shown))
        return f"{key!r} lacks {len(lost)} of {len(earlier)} acknowledged values, such as {short(lost[0])}" if lost else None
    # The latest time at which the register can have received this value.
    latest = max((math.inf if it.is_open else it.succeeded for it in writes if it.op.get("value") == shown[0]), default=-math.inf)
    later = [it.op.get("value") for it in earlier if it.began > latest]
    return f"{key!r} is {short(shown[0])}, but should be {short(later[-1])} or newer" if later else None


def is_visible(simulated: list[Json], trusts_reads: bool = True) -> bool:
    """Returns whether `contradiction` finds the violation in the simulation's own results."""
    records = []
    for it in simulated:
        (began, ended), outcome = it["times"], it["outcome"]
        records.append(Record(it["op"], began, ended if outcome == "ok" else math.inf, outcome == "unknown", it["result"], "" if outcome == "ok" else outcome))
    return any(contradiction(it, records, trusts_reads) for it in records if it.op["op"] == "read" and it.is_ok())


@dataclass
class LostWrite:
    """A read contradicts the writes before it. With `settle`, reads may lag for so many seconds.

    Unless `orders_reads` is false, a read must also show what an earlier read has shown."""

    settle: float = 0
    orders_reads: bool = True

    def __call__(self, run: Run) -> str | None:
        def first_loss(records: list[Record]) -> str | None:
            reads = [it for it in records if it.op["op"] == "read" and it.is_ok() and (it.op["workload"], it.op["key"]) in keys]
            return next(filter(None, (contradiction(it, run.records, trusts_reads) for it in reads)), None)

        keys, trusts_reads = {(it["workload"], it["key"]) for it in run.data["reads"]}, self.orders_reads and not self.settle
        run.settle()
        for _, thread in run.pending:
            thread.join()
        if not any(it.is_ok() and it.op["op"] != "read" for it in run.records):
            raise NotReached("no write was acknowledged")
        if run.data["simulated"] and not is_visible(run.data["simulated"], trusts_reads):
            run.unseen.append("this script looks for a lost write, which no read of the simulated violation shows")
        if not self.settle and (loss := first_loss(run.records)):
            return loss
        deadline = time.monotonic() + self.settle
        while (loss := first_loss(read_all(run))) and time.monotonic() < deadline:
            time.sleep(0.5)
        return loss


@dataclass
class MalformedResult:
    """A request succeeds with a result that it cannot have, such as two rows for one primary key."""

    def __call__(self, run: Run) -> str | None:
        def first() -> str | None:
            return next((f"{it.op['op']} {it.op['key']!r} got a malformed result: {it.malformed!r}" for it in run.records if it.malformed), None)

        run.settle()
        for _, thread in run.pending:
            thread.join()
        try:
            if not first():
                read_all(run)
        except NotReached:
            if not first():
                raise
        return first()


@dataclass
class UnequalReplicas:
    """Two nodes still return different data so many seconds after the last write."""

    seconds: float = 10

    def __call__(self, run: Run) -> str | None:
        def contents(node: Machine) -> Json:
            found: Json = {}
            for it in read_all(run, [node]):
                is_set = it.op["workload"] == "set"
                found.update(it.value if it.op["op"] == "dump" else {it.op["key"]: sorted(map(as_text, it.value or [])) if is_set else it.value})
            return found

        def difference() -> str | None:
            all_contents = {it.name: contents(it) for it in run.serving()}
            for key in sorted(set().union(*all_contents.values())):
                values = {name: it.get(key) for name, it in all_contents.items()}
                if len(set(map(repr, values.values()))) > 1:
                    return f"{key!r} differs: " + ", ".join(f"{name} has {short(it)}" for name, it in sorted(values.items()))
            return None

        run.settle()
        for _, thread in run.pending:
            thread.join()
        return None if until(lambda: not difference(), self.seconds, 0.5) else difference()


@dataclass
class FailedCommand:
    """Without any fault, a test or a check keeps failing for so many seconds. A check runs on the node `on`."""

    command: str
    on: str
    seconds: float = 30

    def __call__(self, run: Run) -> str | None:
        def passes() -> bool:
            env = {"SQUALL_EXECUTION": str(next(numbers)), **program.env}
            return host.succeeds(replace(program, env=env))

        run.settle()
        run.wait_until_ready(*run.nodes)
        host, numbers = run.host(self.on), iter(range(1_000_000, 2_000_000))
        program = run.programs[f"{self.command} on {host.name}" if self.on in run.nodes else self.command]
        return None if until(passes, self.seconds, 2) else f"{self.command!r} still fails {self.seconds:g} s after the faults. See {host.log.name}"
