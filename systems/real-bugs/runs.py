"""Runs Squall, and compares the results with signatures."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from catalog import Signature, System


class RunError(Exception):
    """Squall ended without a verdict."""


@dataclass
class Run:
    """The record of a run. Its paths are relative to `base`."""

    record: dict[str, Any]
    base: Path

    @property
    def violations(self) -> list[dict[str, Any]]:
        return [it for it in self.record.get("findings", []) if it["class"] == "violation"]

    @property
    def fingerprints(self) -> list[str]:
        return [it["fingerprint"] for it in self.violations]

    @property
    def saved(self) -> Path | None:
        kept = self.record.get("kept")
        return self.base / kept if kept and (self.base / kept / "plan.yaml").exists() else None

    @cached_property
    def text(self) -> str:
        """The findings, and the summary and the nodes' logs if those were saved."""
        files = [*self.saved.glob("report.txt"), *sorted(self.saved.glob("nodes/*.log"))] if self.saved else []
        return "\n".join([it["summary"] for it in self.violations] + [it.read_text(errors="replace") for it in files])

    def shows(self, signature: Signature) -> bool:
        """Tests all of a signature but `passes_on`."""
        return signature.matches_fingerprint(self.fingerprints) and signature.matches_text(self.text)


def for_system(scenario: str, system_file: Path) -> str:
    """Returns the text of a scenario or plan, with the name of this system as its `system_file`."""
    name = re.search(r"^name:(.*)", system_file.read_text(), re.MULTILINE)
    return re.sub(r"^system_file:.*", f"system_file:{name[1]}" if name else "", scenario, flags=re.MULTILINE)


class Squall:
    """A Squall executable, which runs in the directory `work`. The caller's SQUALL_* variables do not change its defaults."""

    def __init__(self, program: str, work: Path, causes: bool = True) -> None:
        self.program = os.path.abspath(shutil.which(program) or sys.exit(f"error: {program} is not an executable"))
        self.work = work
        self.env = {name: value for name, value in os.environ.items() if not name.startswith("SQUALL_")}
        # A cache of its own makes a sweep pay for its calibration.
        self.cache = work / "cache"
        self.env["XDG_CACHE_HOME"] = str(self.cache)
        if not causes:
            self.env["SQUALL_CAUSES"] = "0"

    def call(self, *arguments: str | Path) -> str:
        """Returns the output of a command that succeeds, finds a violation or is inconclusive."""
        command = [self.program, *map(str, arguments)]
        result = subprocess.run(command, cwd=self.work, env=self.env, capture_output=True, text=True, check=False)
        if result.returncode not in (0, 1, 4):
            raise RunError(f"exit code {result.returncode}: {' '.join(command)}\n{result.stderr[-2000:]}{result.stdout[-1000:]}")
        return result.stdout

    def run(self, scenario: Path, system_file: Path, *options: str) -> list[Run]:
        reports = Path(tempfile.mkdtemp(prefix="run-", dir=self.work))
        output = self.call("run", scenario, "--system", system_file, "--reports", reports, "--json", "--no-known-failures", *options)
        saved = {plan.parent.name: str(plan.parent) for plan in reports.glob("runs/*/*/*/plan.yaml")}
        # The run of a plan that has no seed is saved as "plan".
        return [Run(record | {"kept": saved.get(record["seed"] or "plan")}, self.work) for record in map(json.loads, output.splitlines())]

    def run_plan(self, plan: str, system_file: Path) -> Run:
        with tempfile.NamedTemporaryFile("w", suffix=".yaml", dir=self.work) as file:
            file.write(for_system(plan, system_file))
            file.flush()
            return self.run(Path(file.name), system_file)[0]

    def confirms(self, run: Run, signature: Signature, system: System) -> bool:
        """Tests a whole signature. The run must be saved if the signature has `passes_on`."""
        if not run.shows(signature):
            return False
        if not signature.passes_on:
            return True
        assert run.saved
        other = self.run_plan((run.saved / "plan.yaml").read_text(), system.file(signature.passes_on))
        passes = not other.shows(signature)
        if other.saved:
            shutil.rmtree(other.saved)
        return passes
