"""The command line. Each run is a process with new namespaces, so all that it creates ends with it."""

from __future__ import annotations

import argparse
import hashlib
import json
import os
import platform
import shutil
import subprocess
import sys
import tempfile
import threading
from pathlib import Path
from typing import Callable, NoReturn

from .common import WORK, Json, NotReached, call
from .host import USER, Program
from .node import Node
from .run import Run
from .symptoms import Symptom

HERE = Path(sys.argv[0]).resolve().parent
TOOLS = {"util-linux": ["unshare", "setpriv", "mount", "fallocate", "fstrim"], "iproute2": ["ip"], "e2fsprogs": ["mkfs.ext4", "debugfs", "filefrag"]}
FAULTS = ["kill", "stop", "power loss", "wipe", "pause", "partition", "full disk", "failing device", "injected error", "slow disk", "concurrency"]
HEADING = "\n## Result on a real kernel\n"
UNFINISHED: Json = {"found": None, "missed": ["the script failed"], "is_injected": False, "hint": 0}
NOT_REPRODUCED, REPRODUCED, USAGE, NOT_REACHED = range(4)


def fail(message: str) -> NoReturn:
    print(f"error: {message}", file=sys.stderr)
    sys.exit(USAGE)


def locate(nodes: list[Node], programs: dict[str, Program], system_dir: str) -> argparse.Namespace:
    """Parses the arguments, and makes the paths of all programs absolute."""
    parser = argparse.ArgumentParser(description=sys.modules["__main__"].__doc__, epilog="Exit codes: 0 not reproduced, 1 reproduced, 2 cannot run, 3 not reached.")
    parser.add_argument("--program", action="append", default=[], metavar="[ROLE=]PATH", help="run this executable on the nodes, or on those of one role")
    parser.add_argument("--system-dir", type=Path, metavar="DIR", help="the directory with the service's own files (default: the original, or else ./system)")
    parser.add_argument("--runs", type=int, default=5, metavar="N", help="the number of runs, and of controls (default: 5)")
    options = parser.parse_args()
    if options.runs < 1:
        fail("--runs must be at least 1")
    base = (options.system_dir or Path(system_dir if os.path.isdir(system_dir) else HERE / "system")).resolve()
    if options.system_dir and not base.is_dir():
        fail(f"--system-dir: {base} is not a directory")
    roles = {it.role for it in nodes}
    for given in options.program:
        role, _, path = given.partition("=") if given.partition("=")[0] in roles - {""} else ("", "", given)
        chosen = [it.program for it in nodes if role in ("", it.role)]
        if len({it.executable for it in chosen}) > 1:
            fail(f"the nodes run different programs: write --program ROLE=PATH, with one of the roles {sorted(roles)}")
        for program in chosen:
            program.executable = os.path.abspath(shutil.which(path) or path)
    for program in [*(it.program for it in nodes), *filter(None, (it.prepare for it in nodes)), *programs.values()]:
        program.executable = str(base / program.executable)
        program.mounts = {target: str(base / source) for target, source in program.mounts.items()}
        if not shutil.which(program.executable):
            fail(f"{program.executable} is not an executable here: pass --program or --system-dir, or edit this script")
        for missing in (it for it in program.mounts.values() if not os.path.exists(it)):
            fail(f"{missing} does not exist here: pass --system-dir, or edit this script")
    return options


def check_host(data: Json) -> None:
    if sys.platform != "linux" or (data["intercept"] and platform.machine() != "x86_64"):
        fail("this script needs Linux" + " on x86-64" * bool(data["intercept"]))
    if os.geteuid():
        fail("this script needs root, to create namespaces and to mount its own disk images: run it with sudo")
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    if packages := [name for name, tools in TOOLS.items() if not all(map(shutil.which, tools))]:
        fail(f"install {' and '.join(packages)}")
    if not os.path.exists("/dev/loop-control") or subprocess.run(["unshare", "--mount", "--net", "true"], stderr=subprocess.DEVNULL).returncode:
        fail("this script needs namespaces and loop devices: in a container, add --privileged")


def perform(trial: Json, create: Callable[[], Run], steps: Callable[[Run], None], symptom: Symptom) -> NoReturn:
    """Performs one run in its namespaces, and prints its result."""

    def finish(**result: object) -> NoReturn:
        print(json.dumps({**UNFINISHED, "hint": trial["hint"], **result}), file=results, flush=True)
        os._exit(0)

    # Whatever an edited script prints must not mix with the result.
    results = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    sys.stdout = sys.stderr

    # The first process must collect orphans, or else a program would find its killed predecessor alive.
    if child := os.fork():
        while (ended := os.wait())[0] != child:
            pass
        os._exit(ended[1] != 0)
    # A node would wait forever for a thread of this script that has failed.
    threading.excepthook = lambda error: finish(missed=[f"the script failed: {error.exc_value!r}"])
    try:
        call("mount", "-t", "tmpfs", "rig", WORK.parent)
        (WORK / "root").mkdir(parents=True)
        run = create()
        steps(run)
        found = symptom(run)
        run.end_disk_faults()
    except NotReached as error:
        finish(missed=[str(error)])
    missed = [] if run.is_control else run.missed + run.unseen * (not found)
    finish(found=found, missed=missed, is_injected=run.has_injected, hint=run.hint)


def spawn(trial: Json) -> Json:
    # If this process dies, the kernel kills `unshare`, and with it the whole run.
    isolation = ["setpriv", "--pdeathsig=KILL", "unshare", "--mount", "--net", "--ipc", "--uts", "--pid", "--kill-child", "--mount-proc"]
    Path(trial["logs"]).mkdir()
    process = subprocess.run([*isolation, sys.executable, "-B", *sys.argv], env={**os.environ, "RIG_TRIAL": json.dumps(trial)}, stdout=subprocess.PIPE, start_new_session=True)
    return dict(json.loads(process.stdout.splitlines()[0])) if process.returncode == 0 else UNFINISHED


def series(name: str, omitted: list[str], count: int, logs: Path, say: Callable[[str], None]) -> list[Json]:
    results: list[Json] = []
    for number in range(1, count + 1):
        trial = {"number": number, "omitted": omitted, "logs": str(logs / f"{name}-{number}"), "hint": results[-1]["hint"] if results else 0}
        results.append(result := spawn(trial))
        missed, found = "; ".join(result["missed"]), result["found"]
        say(f"{name} {number}: " + (f"not reached: {missed}" + f", although {found}" * bool(found) if missed else f"failed: {found}" if found else "passed"))
    return results


def conclude(count: int, without: str, logs: Path, say: Callable[[str], None]) -> int:
    """Runs the faults and the controls, and returns the exit code."""
    runs = series("run", [], count, logs, say)
    reached = [it for it in runs if not it["missed"]]
    failed = [it for it in reached if it["found"]]
    # If the failure has another cause than the first control assumes, the second shows that it needs a fault at all.
    controls = [("control", [without], f"without the {without}"), ("calm", FAULTS, "without any fault or concurrency")]
    for name, omitted, description in controls[without == "concurrency" :]:
        say(f"{name}: the same steps {description}")
        if not any(it["found"] or it["missed"] for it in series(name, omitted, count if failed else 1, logs, say)):
            break
    else:
        say("not reached: the controls do not pass, so the runs show nothing about the faults")
        return NOT_REACHED
    if failed:
        grade = "shown with injected errors" if any(it["is_injected"] for it in failed) else "confirmed on a real kernel"
        say(f"reproduced {len(failed)} of {count}, but never {description}: {grade}")
        return REPRODUCED
    say(f"not reproduced: {len(reached)} of {count} runs passed" + ", and the others were not reached" * (len(reached) < count) if reached else "not reached")
    return NOT_REPRODUCED if reached else NOT_REACHED


def main(nodes: list[Node], programs: dict[str, Program], steps: Callable[[Run], None], symptom: Symptom, control: str, system_dir: str) -> None:
    """Runs `steps` and looks for `symptom`, with all faults and then without the kind `control`."""
    options, data = locate(nodes, programs, system_dir), json.loads((HERE / "operations.json").read_text())
    if os.getpid() == 1 and (trial := json.loads(os.environ.get("RIG_TRIAL", "{}"))):
        perform(trial, lambda: Run(nodes, programs, data, trial), steps, symptom)
    check_host(data)
    lines: list[str] = []

    def say(line: str) -> None:
        lines.append(line)
        print(line, flush=True)

    logs = Path(tempfile.mkdtemp(prefix="logs-", dir=HERE))
    logs.chmod(0o755)
    say(f"Linux {platform.release()} on {platform.machine()}, ext4 with default options on a loop device")
    for executable in sorted({it.program.executable for it in nodes}):
        say(f"{os.path.basename(executable)!r} has the SHA-256 hash {hashlib.sha256(Path(executable).read_bytes()).hexdigest()}")
    say(f"the logs of each run are in {logs.name}")
    try:
        code = conclude(options.runs, control, logs, say)
    except KeyboardInterrupt:
        sys.exit(130)
    finally:
        if "SUDO_UID" in os.environ:
            call("chown", "-R", "{}:{}".format(*USER), logs)
    if (report := HERE / "report.md").exists():
        report.write_text(report.read_text().partition(HEADING)[0] + HEADING + "".join(f"\n    {it}" for it in lines) + "\n")
    sys.exit(code)
