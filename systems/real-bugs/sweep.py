"""Runs a sweep within a budget of CPU time, and notes the time at which each run finishes."""

import json
import os
import subprocess
import threading
from collections.abc import Iterator
from queue import SimpleQueue

from cpu import tree_cpu_seconds
from runs import Run, RunError, Squall

POLL_SECONDS = 0.25


class Sweep:
    """A running sweep. A thread watches it, so that the caller may take its time over each run."""

    def __init__(self, squall: Squall, arguments: list[str], budget: float) -> None:
        self.work, self.budget = squall.work, budget
        self.cpu_s = 0.0
        self.stopping = threading.Event()
        self.finished: SimpleQueue[tuple[Run, float] | None] = SimpleQueue()
        with (self.work / "sweep.log").open("w") as log:
            command = [squall.program, "sweep", *arguments]
            self.process = subprocess.Popen(command, cwd=self.work, env=squall.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.watcher = threading.Thread(target=self.watch)
        self.watcher.start()

    def __iter__(self) -> Iterator[tuple[Run, float]]:
        """Yields each run that finishes within the budget, with the CPU-seconds that the sweep had used by then."""
        while item := self.finished.get():
            yield item
        if self.cpu_s < self.budget:
            output = (self.work / "sweep.log").read_text()[-2000:]
            raise RunError(f"the sweep ended after {self.cpu_s:.1f} CPU-seconds with exit code {self.process.returncode}:\n{output}")

    def stop(self) -> None:
        self.stopping.set()
        self.watcher.join()

    def watch(self) -> None:
        count, recorded_s = 0, 0.0
        try:
            while self.cpu_s < self.budget and not self.stopping.wait(POLL_SECONDS):
                # This leaves an ended process in /proc, with its final times.
                has_ended = os.waitid(os.P_PID, self.process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)
                lines = self.lines_from(count)
                count += len(lines)
                runs = [Run(json.loads(line), self.work) for line in lines]
                # The records are a lower bound, in case a process of a run was never waited for.
                recorded_s += sum(run.record.get("cpu_s", 0) for run in runs)
                self.cpu_s = max(self.cpu_s, recorded_s, tree_cpu_seconds(self.process.pid))
                for run in runs if self.cpu_s <= self.budget else []:
                    self.finished.put((run, self.cpu_s))
                if has_ended:
                    break
        finally:
            self.end_process()
            self.finished.put(None)

    def lines_from(self, count: int) -> list[bytes]:
        """Returns the records after the first `count`. Their lengths change when a sweep adds its causes."""
        for path in self.work.glob("reports/runs/*/records.jsonl"):
            return path.read_bytes().split(b"\n")[count:-1]
        return []

    def end_process(self) -> None:
        # After the first signal, Squall writes its report. After the second, it exits at once.
        for end in (self.process.terminate, self.process.terminate, self.process.kill):
            end()
            try:
                self.process.wait(20)
                return
            except subprocess.TimeoutExpired:
                continue
