"""Chooses the mutants that differ from the original under faults, and pass a run without faults."""

import json
import random
import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from output import Document, write_system
from rewrite import Mutant

SCENARIOS = Path(__file__).resolve().parent / "scenarios"
SURVEY_RUNS = 40
SHUFFLE_SEED = 0
# Exit codes that a program can cause: a violation, no verdict, a failed start, a busy loop, and a limit on time or memory.
FAILURES = (1, 4, 6, 7, 70)


@dataclass(frozen=True)
class Runner:
    directory: Path
    system: Document
    jobs: int

    def squall(self, bug: str, *arguments: str | Path) -> bool:
        """Runs a command with one mutant, and returns whether it passed."""
        system, reports = self.directory / "selection.yaml", self.directory / "build/reports"
        write_system(system, self.system, [bug])
        shutil.rmtree(reports, ignore_errors=True)
        command = ["squall", *arguments, "--system", system, "--reports", reports]
        try:
            result = subprocess.run(command, cwd=self.directory, capture_output=True, text=True)
        finally:
            system.unlink()
        if result.returncode not in (0, *FAILURES):
            sys.exit(f"error: squall {arguments[0]} failed with {bug}:\n{result.stderr}")
        return result.returncode == 0

    def survey(self) -> set[str]:
        """Returns the marks of the survey: `NAME reached` and `NAME triggered`."""
        limits = [f"--count={SURVEY_RUNS}", f"--max-fail={SURVEY_RUNS + 1}", f"--jobs={self.jobs}", "--recheck=0%", "--cause-share=0%"]
        self.squall("survey", "sweep", SCENARIOS / "survey.yaml", *limits)
        path = next(self.directory.glob("build/reports/**/records.jsonl"))
        records: list[Any] = [json.loads(line) for line in path.read_text().splitlines()]
        if len(records) != SURVEY_RUNS:
            sys.exit(f"error: the survey ended after {len(records)} of {SURVEY_RUNS} runs; see {path}")
        shutil.copy(path, self.directory / "build/survey.jsonl")
        return {goal["name"] for record in records for goal in record["coverage"] if goal["goal"] == "assertion"}

    def passes(self, bug: str) -> bool:
        return self.squall(bug, "run", SCENARIOS / "fault-free.yaml", "--run-timeout=30s", "--memory-limit=1GiB")


def select(runner: Runner, mutants: list[Mutant], limit: int) -> Iterator[tuple[str, list[Mutant]]]:
    """Yields each stage's name and mutants. The last two are the halves."""
    yield "generated", mutants
    if not runner.passes("none"):
        sys.exit("error: the unmutated program fails a run without faults")
    marks = runner.survey()
    yield "reached", [it for it in mutants if f"{it.name} reached" in marks]
    candidates = [it for it in mutants if f"{it.name} triggered" in marks]
    yield "differing", candidates

    tried: list[Mutant] = []
    kept: list[Mutant] = []
    for mutant in random.Random(SHUFFLE_SEED).sample(candidates, len(candidates)):
        if len(kept) == limit:
            break
        tried.append(mutant)
        if runner.passes(mutant.name):
            kept.append(mutant)
    yield "tried", tried
    yield "develop", kept[0::2]
    yield "unseen", kept[1::2]
