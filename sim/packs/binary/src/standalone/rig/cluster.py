"""The hosts of one run, their clients' operations, and the steps that are not faults."""

from __future__ import annotations

import threading
import time
from collections import deque
from pathlib import Path

from . import calls
from .clients import REPEATABLE, Client, Record
from .common import WORK, Json, NotReached, until
from .host import Host, Program, create_bridge
from .node import Machine, Node

# The seconds that a step waits for something that happened in the simulation.
PATIENCE = 15.0
START_PATIENCE = 120.0
RESTARTS_MAX = 10


class Cluster:
    """Steps name nodes as the simulation did. Another node plays the part of one that led there, but not here."""

    def __init__(self, nodes: list[Node], programs: dict[str, Program], data: Json, logs: Path) -> None:
        create_bridge()
        intercepted = calls.numbers(with_reads="reads" in data["intercept"]) if data["intercept"] else []
        self.data, self.logs, self.began = data, logs, time.monotonic()
        self.nodes = {it.name: Machine(it, logs, intercepted) for it in nodes}
        self.clients = {name: Client(name, number, logs, data["protocol"], programs) for number, name in enumerate(data["clients"], 1)}
        self.write_hosts()
        self.programs = programs
        self.unsent = deque[Json](data["operations"])
        self.pending: list[tuple[float, threading.Thread]] = []
        self.records: list[Record] = []
        # The simulated time of the last step, and the real time that corresponds to 0.
        self.time = self.origin = 0.0
        self.is_serial = self.is_control = False
        # The nodes that have recently failed to serve what they served in the simulation.
        self.failing: set[Machine] = set()
        # The links that drop packets.
        self.links: list[tuple[str, str]] = []
        # The faults that did not fire, and the awaited events that did not happen.
        self.missed: list[str] = []
        self.unseen: list[str] = []

    def write_hosts(self) -> None:
        """Writes the file that all programs have as /etc/hosts."""
        rows = [f"{it.published_ip} {it.name} {' '.join(it.node.aliases)}\n" for it in self.nodes.values()]
        (WORK / "hosts").write_text("".join(["127.0.0.1 localhost\n::1 localhost\n", *rows, *(f"{it.ip} {it.name}\n" for it in self.clients.values())]))

    def log(self, text: str) -> None:
        with (self.logs / "steps.log").open("a") as log:
            print(f"{time.monotonic() - self.began:8.3f} {text}", file=log)

    def host(self, name: str) -> Host:
        return self.nodes.get(name) or self.clients[name]

    def serving(self) -> list[Machine]:
        return [it for it in self.nodes.values() if it.node.serves]

    def start(self, *names: str) -> None:
        """Starts the nodes that are not running. Only then do their names get their new addresses."""
        if moved := [it for it in map(self.nodes.__getitem__, names) if it.published_ip != it.ip]:
            for node in moved:
                node.published_ip = node.ip
            self.write_hosts()
            for client in self.clients.values():
                client.forget_programs()
        for node in map(self.nodes.__getitem__, names):
            if node.was_stopped:
                until(lambda: not node.is_running(), PATIENCE)
            if (node.was_stopped or not node.is_running()) and not (node.node.is_job and node.is_ready()):
                self.log(f"start {node.name}")
                self.failing.clear()
                node.start()

    def wait_until_ready(self, *names: str) -> None:
        """A node that has never been ready ends the run."""
        for node in map(self.nodes.__getitem__, names):
            is_first = node.starts == 1 and not node.faults
            until(lambda: node.is_ready() or not node.is_running(), START_PATIENCE if is_first else PATIENCE * 2, 0.02)
            for _ in range(RESTARTS_MAX * (is_first and node.node.restarts)):
                if not node.is_running() and not node.is_ready():
                    time.sleep(1)
                    node.start()
                    until(lambda: node.is_ready() or not node.is_running(), START_PATIENCE, 0.02)
            if is_first and not node.is_ready():
                raise NotReached(f"{node.name} did not become ready. Its last line was {node.last_line()}")

    def wait_for_exit(self, name: str) -> None:
        """Gives a node that exited by itself in the simulation the time to do so."""
        until(lambda: not self.nodes[name].is_running(), 0 if self.is_control else 2)

    def wait_for_event(self, name: str, event: str, count: int = 1) -> None:
        """Waits until a node has printed the line of an event so often since its start."""
        node = self.nodes[name]
        until(lambda: node.count(node.node.events[event]) >= count or not node.is_running(), 1 if self.is_control else PATIENCE)
        if not node.count(node.node.events[event]):
            self.unseen.append(f"{node.name} did not report `{event}`")

    def wait_for_leader(self, name: str) -> None:
        """Waits for a leader among the nodes that can play this part, and gives it the part."""
        own = self.nodes[name]

        def can_swap(part: str) -> bool:
            other, swapped = self.nodes[part], {name: part, part: name}
            links = [(swapped.get(sender, sender), swapped.get(receiver, receiver)) for sender, receiver in self.links]
            return (other.node.role, other.faults, sorted(links)) == (own.node.role, own.faults, sorted(self.links))

        def leader() -> str | None:
            terms = {part: it.term_as_leader() for part, it in self.nodes.items()}
            return next((it for it in [name, *self.nodes] if terms[it] == max(0, *terms.values()) and can_swap(it)), None)

        until(leader, 3 if self.is_control else PATIENCE, 0.02)
        if part := leader():
            self.nodes[name], self.nodes[part] = self.nodes[part], own
            self.log(f"{self.nodes[name].name} is the leader, and plays the part of {name}")
        else:
            self.unseen.append(f"no node that could play the part of {name} is the leader")

    def execute(self, command: str, *names: str) -> None:
        """Runs a step of the setup on these nodes."""
        for name in names:
            if not self.nodes[name].succeeds(self.programs[f"{command} on {self.nodes[name].name}"]):
                raise NotReached(f"{command} failed on {name}: {self.nodes[name].last_line()}")

    def sync_disks(self) -> None:
        for node in self.nodes.values():
            node.disk.sync()

    def send_until(self, seconds: float) -> None:
        """Sends the operations that began by this simulated time. Their order is kept, and no pause is shorter."""
        self.origin = max(self.origin, time.monotonic() - self.time)
        while self.unsent and self.unsent[0]["began"] <= seconds:
            op = self.unsent.popleft()
            self.reach(op["began"])
            thread = threading.Thread(target=self.perform, args=(op,), daemon=True)
            thread.start()
            self.pending.append((0 if self.is_serial else op["ended"], thread))
        self.reach(seconds)

    def reach(self, seconds: float) -> None:
        for ended, thread in self.pending:
            if ended <= seconds:
                thread.join()
        self.pending = [it for it in self.pending if it[1].is_alive()]
        time.sleep(max(0, self.origin + seconds - time.monotonic()))
        self.time, self.origin = seconds, time.monotonic() - seconds

    def perform(self, op: Json, nodes: list[Machine] | None = None, patience: float = PATIENCE) -> Record:
        """Performs an operation. One that succeeded in the simulation is tried again, on each of `nodes` in turn."""
        record, first = Record(op, time.monotonic()), self.nodes[op["node"]]
        self.records.append(record)
        nodes = nodes or [first] + [it for it in self.serving() if it is not first and not self.data["is_sticky"]]
        is_expected = op["succeeded"] and not self.failing.issuperset(nodes)
        deadline, timeout = record.began + patience * is_expected, max(self.data["timeout"], 5 * is_expected)
        attempts = deque(nodes)
        while not self.clients[op["client"]].attempt(record, attempts[0], timeout):
            is_down = not any(it.is_running() or it.was_stopped for it in nodes)
            if record.malformed:
                break
            if time.monotonic() > deadline or is_down or (record.is_open and op["op"] not in REPEATABLE):
                self.failing.update(nodes * (is_expected and time.monotonic() > deadline))
                break
            attempts.rotate(-1)
            time.sleep(0.05)
        else:
            self.failing.discard(attempts[0])
        self.log(f"operation {op['number']}, {op['op']} {op['key']!r}: {'ok' if record.is_ok() else repr(record.error)}")
        return record
