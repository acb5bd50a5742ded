"""Reads the failures, causes and costs in the files that Squall stores, also while it writes them."""

import json
from collections import defaultdict
from pathlib import Path
from typing import Any

from catalog import Signature
from runs import Run

Json = dict[str, Any]


def json_lines(path: Path) -> list[Json]:
    """Returns the objects on the complete lines of a file."""
    return [json.loads(line) for line in path.read_bytes().split(b"\n")[:-1]]


def records(project: Path) -> list[Json]:
    return [record for path in project.glob("reports/runs/*/records.jsonl") for record in json_lines(path)]


def is_complete(cause: Json | None) -> bool:
    return cause is not None and cause["extent"] == "complete"


def causes(record: Json) -> list[Json]:
    return [finding["cause"] for finding in record.get("findings", []) if finding.get("cause")]


def has_cause(saved: Path) -> bool:
    """Returns true once a saved run has a completely tested cause."""
    try:
        failure = json.loads((saved / "cause/failure.json").read_text())
    except FileNotFoundError:
        return False
    return any(is_complete(it.get("tested_cause")) for it in failure["violations"])


class Failures:
    """Looks for a bug among the saved runs of a project. Release 75e0ba9b records a failure only after testing its cause."""

    def __init__(self, project: Path, signature: Signature) -> None:
        self.project, self.signature = project, signature
        self.found: Path | None = None
        self.others: dict[Path, str] = {}

    def has_bug(self) -> bool:
        for path in sorted(self.project.glob("reports/runs/*/*/*/verdict.json")):
            saved = path.parent
            if self.found or saved in self.others or saved.suffix.startswith(".partial"):
                continue
            try:
                verdict = json.loads(path.read_text())
                # Only the main violation counts, because `explain` and `keep` work on that one.
                fingerprint = verdict.get("standard_fingerprint") or verdict["verdict"]
                run = Run({"kept": saved, "findings": [{"class": "violation", "fingerprint": fingerprint, "summary": ""}]}, self.project)
                if verdict["verdict"] == "invalid" and run.shows(self.signature):
                    self.found = saved
                else:
                    self.others[saved] = fingerprint
            except FileNotFoundError:
                # A rerun is replacing the directory.
                continue
        return self.found is not None


def calibration_cost(cache: Path) -> float:
    """Returns the CPU-seconds of the cached probe runs. A file has a checksum, and then an object whose response ends with its cost."""
    files = cache.glob("squall/probes-*/[!.]*")
    responses = (json.loads(path.read_text().partition("\n")[2])["response"] for path in files)
    # The entry of a run without faults is empty.
    return sum(float(json.loads(it)[-1]) for it in responses if it)


def run_costs(runs: list[Json]) -> dict[str, float]:
    """Divides the CPU-seconds in records. A record has one time for a run and its repetition, so those cannot be separated."""
    costs: dict[str, float] = defaultdict(float)
    for record in runs:
        is_rechecked = (record.get("made") or {}).get("twice")
        part = "failing runs" if record["verdict"] == "invalid" else "rechecked runs" if is_rechecked else "search"
        costs[part] += record["cpu_s"]
        costs["causes"] += sum(cause["cpu_s"] for cause in causes(record))
    return costs
