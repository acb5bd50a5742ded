#!/usr/bin/env python3
"""Tests how a built-in client classifies outcomes, by cutting each message of its writes to a real server.

Usage: cut_requests.py SYSTEM_FILE GUARANTEE WORKLOAD...

Each write has its own key, and a later read shows whether it took effect. An `ok` must have, and a `fail` must not.
Some cut must leave the outcome unknown without an effect, and another one with an effect.
"""

from __future__ import annotations

import itertools
import json
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path
from typing import Any

Json = dict[str, Any]

# The prefix of each workload's keys, and one of its writes. The transfer is a transaction.
WRITES: dict[str, tuple[str, Json]] = {
    "register": ("k", {"op": "write", "value": "7"}),
    "counter": ("counter", {"op": "increment"}),
    "bank": ("bank", {"op": "transfer", "from": 1, "to": 2, "amount": 93}),
}
MESSAGES_MAX, SECONDS_PER_CUT = 8, 8


def scenario(guarantee: str, workloads: list[str]) -> Json:
    ops, faults = list[Json](), list[Json]()
    cuts = itertools.product(workloads, ["request", "response"], range(MESSAGES_MAX))
    for number, (workload, direction, skip) in enumerate(cuts, 1):
        (prefix, write), start = WRITES[workload], number * SECONDS_PER_CUT
        read = {"workload": workload, "op": "read", "key": f"{prefix}{number}", "guarantee": guarantee}
        # The first read opens the connection, so that the cut strikes the write itself.
        ops += [{"at": f"{start + delay}s", "op": op} for delay, op in [(0, read), (2, {**read, **write}), (6, read)]]
        sender = {"from" if direction == "request" else "to": "c1"}
        faults.append({"at": f"{start + 1}.9s", "message": {"drop": {direction: "any", **sender, "skip": skip, "for": "2s"}}})
    duration = f"{(len(faults) + 1) * SECONDS_PER_CUT}s"
    # A cut after the last message of a write strikes nothing.
    optional = [f"message-drop/{number}" for number in range(1, len(faults) + 1)]
    load = {"clients": {"retries": 0}, "workloads": [{"script": {"ops": ops}}], "duration": duration}
    return {"format": 1, "name": "cuts", **load, "faults": faults, "allow_untested": optional}


def outcomes(history: Path) -> Counter[tuple[str, str, bool]]:
    """Counts the writes by their workload, their outcome and whether they took effect."""
    requests, writes, results = dict[int, Json](), dict[str, tuple[str, str]](), dict[str, list[Json]]()
    for entry in (json.loads(line).get("what", {}) for line in history.read_text().splitlines()):
        for kind, fields in entry.items() if isinstance(entry, dict) else []:
            if kind == "invoke":
                requests[fields["op"]] = fields["ask"]
            elif kind in ("ok", "fail", "info"):
                request = requests[fields["op"]]
                if request["op"] != "read":
                    writes.setdefault(request["key"], (request["workload"], "unknown" if kind == "info" else kind))
                elif kind == "ok" and request["key"] in writes:
                    results.setdefault(request["key"], []).append(fields["output"])
    empty = [{"value": None}, {"count": 0}, {"counts": {}}]
    return Counter((*write, results[key][0] not in empty) for key, write in writes.items())


def main(system: str, guarantee: str, *workloads: str) -> None:
    with tempfile.TemporaryDirectory() as directory:
        path, history = Path(directory, "cuts.yaml"), Path(directory, "history.jsonl")
        path.write_text(json.dumps(scenario(guarantee, list(workloads))))
        run = subprocess.run(["squall", "run", path, "--system", system, "--history", history, "--reports", directory], capture_output=True, text=True)
        if not run.stdout.startswith("VALID"):
            sys.exit(run.stdout + run.stderr)
        counts = outcomes(history)
    for workload in workloads:
        own = {(outcome, has_effect): count for (name, outcome, has_effect), count in sorted(counts.items()) if name == workload}
        print(f"{system}, {workload}:", ", ".join(f"{count} {outcome} with{'out' * (not has_effect)} effect" for (outcome, has_effect), count in own.items()))
        if {("ok", False), ("fail", True)} & set(own) or not {("ok", True), ("unknown", False), ("unknown", True)} <= set(own):
            sys.exit("an outcome is wrong, or no cut has left one unknown")


if __name__ == "__main__":
    main(*sys.argv[1:])
