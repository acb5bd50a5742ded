"""Takes one system from `init` to FIXED, as a user would, and notes the CPU time at each step."""

import shlex
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from subprocess import Popen

from runs import RunError, Squall

from journeys import stored
from journeys.process import cpu_seconds, running
from journeys.results import PARTS, STEPS, Step
from journeys.rows import REGRESSION, Bug, Row
from journeys.stored import Json

POLL_SECONDS = 0.1
# A command that waits forever would never reach its cap.
IDLE_SECONDS = 120
SEEDS = 200
# The exit codes for success, a violation and an inconclusive result.
CONCLUSIONS = (0, 1, 4)


class NotReached(Exception):
    def __init__(self, status: str, reason: str) -> None:
        super().__init__(reason)
        self.status = status


class Journey:
    """A journey in Squall's empty directory. `progress` receives the current step and its CPU-seconds."""

    def __init__(self, squall: Squall, row: Row, caps: dict[str, float], progress: Callable[[str, float], None]) -> None:
        self.squall, self.row, self.caps, self.progress = squall, row, caps, progress
        self.project = squall.work / "project"
        self.steps: dict[str, Step] = {}
        self.parts = dict.fromkeys(PARTS, 0.0)
        self.records: list[Json] = []
        self.start_s = self.step_start_s = cpu_seconds()
        self.current = STEPS[0]
        # The sweep continues from the step `bug` into the step `cause`.
        self.sweep: Popen[bytes] | None = None
        self.sweeping = ExitStack()

    def measure(self, inputs: Path) -> None:
        self.step("verdict", lambda: self.first_verdict(inputs))
        if not self.row.bug:
            reason = "the row has no bug, and so no fix"
        elif self.steps["verdict"].status in ("capped", "error"):
            reason = "the first run did not finish"
        else:
            self.follow(self.row.bug)
            reason = f"the step `{self.current}` was not reached"
        total_s = cpu_seconds() - self.start_s
        for name in STEPS:
            self.steps.setdefault(name, Step("skipped", round(total_s, 2), reason))
        self.divide(total_s)

    def follow(self, bug: Bug) -> None:
        failures = stored.Failures(self.project, bug.signature)
        with self.sweeping:
            is_found = self.step("bug", lambda: self.find_bug(failures))
            if not is_found or not (saved := failures.found):
                return
            self.step("cause", lambda: self.find_cause(saved))
        if self.step("keep", lambda: self.keep(saved)):
            self.step("fixed", lambda: self.verify(bug))

    def divide(self, total_s: float) -> None:
        self.records += stored.records(self.project)
        self.parts["calibration"] = stored.calibration_cost(self.squall.cache)
        for part, cpu_s in stored.run_costs(self.records).items():
            self.parts[part] += cpu_s
        self.parts["unattributed"] = total_s - sum(self.parts.values())
        self.parts = {part: round(cpu_s, 2) for part, cpu_s in self.parts.items()}

    def first_verdict(self, inputs: Path) -> str:
        # `init` overwrites nothing, so the row's own system file replaces the generated one afterwards.
        shutil.copytree(inputs, self.project, symlinks=True, ignore=shutil.ignore_patterns("system.yaml"))
        with self.command(self.row.init, "init") as process:
            self.wait(process)
        if (inputs / "system.yaml").exists():
            shutil.copy(inputs / "system.yaml", self.project)
        if self.row.after_init:
            self.row.after_init(self.project)
        with self.command(f"run {self.row.run} --json") as process:
            self.wait(process)
        record = self.output()
        self.records.append(record)
        verdict = f"{record['verdict'].upper()} {record.get('standard_fingerprint') or ''}".strip()
        if record["verdict"] not in ("valid", "invalid"):
            raise NotReached("failed", verdict)
        if record["verdict"] == "invalid" and not self.row.bug:
            raise NotReached("failed", f"{verdict}, although the row has no bug")
        return verdict

    def find_bug(self, failures: stored.Failures) -> str:
        try:
            if not failures.has_bug():
                self.sweep = self.sweeping.enter_context(self.command(f"sweep {self.row.sweep} --count {SEEDS} --jobs 1"))
                self.wait(self.sweep, failures.has_bug)
            if not failures.found:
                raise NotReached("failed", "the sweep ended without it")
        except NotReached as error:
            others = ", ".join(sorted(set(failures.others.values()))) or "none"
            raise NotReached(error.status, f"{error}; other failures: {others}") from error
        return f"seed {failures.found.name} of {failures.found.parent.name}"

    def find_cause(self, saved: Path) -> str:
        def recorded() -> list[Json]:
            return [it for it in stored.records(self.project) if (it["scenario"], it["seed"]) == saved.parts[-2:]]

        if self.sweep:
            self.wait(self.sweep, lambda: bool(recorded()))
            self.sweeping.close()
            if any(stored.is_complete(cause) for record in recorded() for cause in stored.causes(record)):
                return "from the sweep"
        with self.command(f"explain {shlex.quote(str(saved))} --json --jobs 1", "causes") as process:
            self.wait(process, lambda: stored.has_cause(saved))
        if not stored.has_cause(saved) and not stored.is_complete(self.output().get("cause")):
            raise NotReached("failed", "`explain` ended without a complete cause")
        return "from `explain`"

    def keep(self, saved: Path) -> str:
        with self.command(f"keep {shlex.quote(str(saved))} --name {REGRESSION.stem} --json --jobs 1", "keep") as process:
            self.wait(process)
        if not (self.project / REGRESSION).exists():
            raise NotReached("failed", "`keep` saved no regression")
        return f"{self.output()['runs']} runs"

    def verify(self, bug: Bug) -> str:
        bug.fix(self.project)
        with self.command(f"verify {REGRESSION} --json --jobs 1", "verify") as process:
            self.wait(process)
        result = self.output()
        if result["conclusion"] != "fixed":
            raise NotReached("failed", f"`verify` concluded {result['conclusion']}: {result['reason'] or ', '.join(result['failures'])}")
        return f"{result['runs']} runs"

    def step(self, name: str, action: Callable[[], str]) -> bool:
        """Records the outcome of an action, which returns a note, and returns true if the step was reached."""
        self.current, self.step_start_s = name, cpu_seconds()
        try:
            status, note = "reached", action()
        except NotReached as error:
            status, note = error.status, str(error)
        except RunError as error:
            status, note = "error", str(error)
        self.steps[name] = Step(status, round(cpu_seconds() - self.start_s, 2), note)
        return self.steps[name].is_reached

    @contextmanager
    def command(self, line: str, part: str | None = None) -> Iterator[Popen[bytes]]:
        """Runs a command of Squall. With `part`, all its time is charged to that part."""
        arguments, start_s = shlex.split(line), cpu_seconds()
        self.log = self.squall.work / arguments[0]
        # A killed command leaves its temporary files.
        scratch = self.squall.work / "tmp"
        scratch.mkdir(exist_ok=True)
        try:
            with running([self.squall.program, *arguments], self.project, self.squall.env | {"TMPDIR": str(scratch)}, self.log) as process:
                yield process
        finally:
            if part:
                self.parts[part] += cpu_seconds() - start_s

    def wait(self, process: Popen[bytes], is_done: Callable[[], bool] = lambda: False) -> None:
        """Waits until the command ends or `is_done`, within the cap of the current step."""
        cap, last_s, last_busy = self.caps[self.current], 0.0, time.monotonic()
        while True:
            status, used_s = process.poll(), cpu_seconds() - self.step_start_s
            self.progress(self.current, used_s)
            if used_s > cap:
                raise NotReached("capped", f"`{self.log.name}` was stopped at the cap of {cap:g} CPU-s")
            if is_done() or status in CONCLUSIONS:
                return
            if status is not None:
                raise RunError(f"`{self.log.name}` exited with code {status}; see {self.log}.err")
            if used_s > last_s + 1:
                last_s, last_busy = used_s, time.monotonic()
            elif time.monotonic() - last_busy > IDLE_SECONDS:
                raise RunError(f"`{self.log.name}` used less than 1 CPU-s in {IDLE_SECONDS} s")
            time.sleep(POLL_SECONDS)

    def output(self) -> Json:
        """Returns the last object that the last command printed."""
        try:
            return stored.json_lines(self.log.with_suffix(".out"))[-1]
        except (IndexError, ValueError) as error:
            raise RunError(f"`{self.log.name}` printed no JSON; see {self.log}.err") from error
