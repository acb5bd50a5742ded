"""The faults. Each proves that it has fired, or else counts as missed."""

from __future__ import annotations

import errno
import random
import signal
import threading
import time
from functools import partial
from pathlib import Path
from typing import Callable

from .calls import CHANGES, Call, matches
from .cluster import PATIENCE, Cluster
from .common import Json, NotReached
from .host import Program
from .node import Machine, Node


class Run(Cluster):
    """One run of the steps. A control omits some kinds of fault."""

    def __init__(self, nodes: list[Node], programs: dict[str, Program], data: Json, trial: Json) -> None:
        super().__init__(nodes, programs, data, Path(trial["logs"]))
        self.omitted: list[str] = trial["omitted"]
        self.is_control, self.is_serial = bool(self.omitted), "concurrency" in self.omitted
        self.random, self.has_injected = random.Random(trial["number"]), False
        # A number that helps the next run to find the failure sooner.
        self.hint: int = trial["hint"]
        # The disk faults that are active, and whether each has fired.
        self.active: dict[tuple[Machine, str], list[bool]] = {}
        # The free bytes of each full disk.
        self.fillers: dict[Machine, int] = {}
        self.lock = threading.Lock()

    def start(self, *names: str) -> None:
        super().start(*names)
        for node in self.fillers:
            node.has_had_disk_error = True

    def begins(self, kind: str, *names: str) -> bool:
        """Notes a fault, and returns whether this run performs it."""
        for name in set(names) & set(self.nodes):
            self.nodes[name].faults.append((kind, self.time, names.count(name)))
        if kind not in self.omitted:
            self.log(f"{kind}: {', '.join(sorted({self.host(it).name for it in names}))}")
        return kind not in self.omitted

    def prove(self, has_fired: bool, kind: str, name: str) -> None:
        if not has_fired:
            self.missed.append(f"the {kind} on {self.host(name).name} did not fire")

    def kill(self, name: str) -> None:
        if self.begins("kill", name):
            self.prove(self.nodes[name].is_running() or self.nodes[name].has_had_disk_error, "kill", name)
            self.nodes[name].kill()

    def stop(self, name: str, signal_name: str) -> None:
        node = self.nodes[name]
        if self.begins("stop", name) and node.process:
            self.prove(node.is_running(), "stop", name)
            node.was_stopped = True
            (node.process.send_signal if node.process.poll() is None else node.signal)(signal.Signals[signal_name])

    def cut_power(self, name: str) -> None:
        """Without power losses, this is a kill."""
        if self.begins("power loss", name):
            self.nodes[name].cut_power()
            if self.nodes[name] in self.fillers:
                self.nodes[name].disk.fill(self.fillers[self.nodes[name]])
        elif "kill" not in self.omitted:
            self.nodes[name].kill()

    def wipe(self, name: str) -> None:
        if self.begins("wipe", name):
            self.nodes[name].cut_power()
            self.nodes[name].disk.discard()
            self.nodes[name].new_disk()

    def change_address(self, name: str, ip: str) -> None:
        """Gives a node that is down another address. 10.0.0.N is the first one of the node that plays nN."""
        if self.begins("address change", name):
            node, (subnet, _, number) = self.nodes[name], ip.rpartition(".")
            # Nodes with different addresses cannot swap their parts.
            node.faults.append(ip)
            node.kill()
            node.change_address(self.nodes[f"n{number}"].first_ip if subnet == "10.0.0" else ip)
            for host in *self.nodes.values(), *self.clients.values():
                host.renew_routes()
            for client in self.clients.values():
                client.forget_programs()

    def pause(self, name: str) -> None:
        if self.begins("pause", name):
            self.prove(self.nodes[name].signal(signal.SIGSTOP), "pause", name)

    def resume(self, name: str) -> None:
        self.nodes[name].signal(signal.SIGCONT)

    def partition(self, *links: str) -> None:
        """Drops the packets on each link, which is written as `n1>n2`."""
        ends = [(it.partition(">")[0], it.partition(">")[2]) for it in links]
        if self.begins("partition", *(name for sender, receiver in ends for name in (sender, sender, receiver))):
            self.links += ends
            for sender, receiver in ends:
                self.host(sender).route(self.host(receiver), False)
            self.prove(not self.host(ends[0][0]).reaches(self.host(ends[0][1])), "partition", ends[0][0])

    def reconnect(self, *links: str) -> None:
        """Undoes one partition of each link."""
        self.failing.clear()
        for link in links:
            sender, _, receiver = link.partition(">")
            if (sender, receiver) in self.links:
                self.log(f"the partition of {self.host(sender).name} from {self.host(receiver).name} ends")
                self.links.remove((sender, receiver))
                self.host(sender).route(self.host(receiver), (sender, receiver) not in self.links)

    def fill_disk(self, name: str, leaves: int = 0) -> None:
        node = self.nodes[name]
        if self.begins("full disk", name):
            self.fillers[node] = leaves
            self.active[node, "full disk"] = [node.disk.fill(leaves)]
            node.has_had_disk_error = True

    def on_calls(self, name: str, kind: str, kinds: list[str], rate: float, once: bool, perform: Callable[[Call], bool]) -> None:
        """Applies a disk fault to a node's calls until it ends. `perform` returns whether it has fired."""
        node, fired = self.nodes[name], list[bool]()

        def rule(call: Call) -> None:
            is_active = self.active.get((node, kind)) is fired and not (once and any(fired))
            if is_active and call.is_waiting and call.kinds.intersection(kinds) and self.random.random() < rate:
                with self.lock:
                    node.has_had_disk_error |= kind != "slow disk"
                    fired.append(perform(call))
                self.log(f"{kind} at {'/'.join(sorted(call.kinds))} {call.paths}: {'fired' if fired[-1] else 'nothing was written'}")

        if self.begins(kind, name):
            self.active[node, kind] = fired
            node.rules.append(rule)

    def fail_device(self, name: str, rate: float = 1, once: bool = False) -> None:
        """The device rejects the writes of each sync. Only a directory's sync needs the journal to fail."""
        node = self.nodes[name]

        def perform(call: Call) -> bool:
            node.disk.fail(with_journal=call.number in (74, 75) and (node.data / call.paths[0]).is_dir())
            call.complete()
            return node.disk.repair()

        self.on_calls(name, "failing device", ["sync"], rate, once, perform)

    def inject_errors(self, name: str, kinds: list[str], error: str, rate: float = 1, once: bool = False) -> None:
        """Makes calls return an error without running. That shows less than a real fault does."""

        def perform(call: Call) -> bool:
            call.respond(getattr(errno, error))
            self.has_injected = True
            return True

        self.on_calls(name, "injected error", kinds, rate, once, perform)

    def slow_syncs(self, name: str, seconds: float) -> None:
        def perform(call: Call) -> bool:
            call.hold(lambda: time.sleep(seconds))
            return True

        self.on_calls(name, "slow disk", ["sync"], 1, False, perform)

    def end(self, name: str, kind: str) -> None:
        """Ends a disk fault."""
        node = self.nodes[name]
        with self.lock:
            if (node, kind) in self.active:
                self.prove(any(self.active.pop((node, kind))), kind, name)
                self.log(f"the {kind} on {node.name} ends")
            if kind == "full disk" and self.fillers.pop(node, None) is not None:
                node.disk.free()
        self.failing.clear()

    def end_disk_faults(self) -> None:
        for name, node in self.nodes.items():
            for kind in [it[1] for it in self.active if it[0] is node]:
                self.end(name, kind)

    def heal(self) -> None:
        """Ends all faults, and starts the nodes that are down. A read-only disk needs a restart too."""
        self.reconnect(*(">".join(it) for it in self.links))
        self.end_disk_faults()
        for name, node in self.nodes.items():
            self.resume(name)
            if node.has_had_disk_error and node.disk.is_read_only():
                node.kill()
        self.start(*self.nodes)

    def settle(self) -> None:
        """Heals, and from now on applies the nodes' restart policies."""

        def restart() -> None:
            while True:
                time.sleep(1)
                self.start(*(name for name, it in self.nodes.items() if it.node.restarts))

        self.heal()
        threading.Thread(target=restart, daemon=True).start()

    def at_call(self, name: str, event: str, then: Callable[[], object] = list, path: str = "**", count: int = 1, during: str = "", follows: tuple[str, str] | None = None) -> threading.Event:
        """Calls `then` at an event such as `before-sync`, while the node's calls wait. The result is set afterwards."""
        (side, kind), has_fired = event.split("-"), threading.Event()
        kinds = CHANGES if kind == "change" else {kind}

        def rule(node: Machine, call: Call) -> None:
            nonlocal count, follows
            if node is not self.nodes[name] or count == 0:
                return
            if follows:
                is_first = (CHANGES if follows[0] == "change" else {follows[0]}) & call.kinds and any(matches(follows[1], it) for it in call.paths)
                follows = None if is_first else follows
            elif kinds & call.kinds and any(matches(path, it) for it in call.paths or [""]):
                count -= not during or node.is_recovering() == (during == "recovery")
                if count == 0:
                    if side == "after":
                        call.complete()
                    self.log(f"{node.name} is at {event} {call.paths}")
                    then()
                    has_fired.set()

        for node in self.nodes.values():
            node.rules.append(partial(rule, node))
        return has_fired

    def wait_for_call(self, has_fired: threading.Event) -> None:
        if not has_fired.wait(1 if self.is_control else PATIENCE) and not self.is_control:
            raise NotReached("a node did not make the call at which a fault is to fire")
