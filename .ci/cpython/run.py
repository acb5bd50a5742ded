"""`run.py SQUALL [MODULE...]` runs CPython's tests under the supervisor, and compares the failures with failures.toml."""

import json
import os
import re
import subprocess
import sys
import tempfile
import tomllib
from collections import Counter
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
MODULES = """
    test_epoll test_fcntl test_file test_file_eintr test_fileio test_fork1 test_glob test_grp test_mmap test_os test_pathlib
    test_poll test_popen test_posix test_posixpath test_pwd test_resource test_select test_selectors test_shutil test_signal
    test_socket test_stat test_subprocess test_tempfile test_thread test_threading test_threadsignals
    test_time test_wait3 test_wait4 psutil_checks
""".split()
SCENARIO = {
    "format": 1,
    "name": "cpython",
    "cluster": {"nodes": 1},
    "workloads": [{"register": {"clients": 1, "think": "60s"}}],
    "duration": "900s",
}
# A rejection is an error that names something as unavailable.
REJECTION = re.compile(r"Squall does not simulate|\[Errno (1|2|22|25|30|38|92|93|94|95|97)\]")


class Result(NamedTuple):
    outcome: str
    error: str


def run_node(squall: str, module: str, first: int) -> tuple[str, str]:
    """Returns the output of the node and that of Squall."""
    system = {
        "format": 1,
        "name": "cpython",
        "binary": "/usr/bin/python3.11",
        "args": ["/opt/tests/node.py", module, str(first)],
        "mounts": {"/opt/tests": str(HERE)},
        "env": {"PYTHONPATH": "/usr/lib/python3/dist-packages"},
        "cpus": 2,
        "ready": "^ready$",
        "protocol": "http",
        "http": {"register": {"read": "GET /{key}", "write": "PUT /{key}"}},
    }
    with tempfile.TemporaryDirectory() as work:
        Path(work, "system.yaml").write_text(json.dumps(system))
        Path(work, "scenario.yaml").write_text(json.dumps(SCENARIO))
        command = [squall, "run", "scenario.yaml", "--system", "system.yaml", "--save"]
        # A test there needs the watchdog to interrupt a loop, which a fast CPU finishes within the default limit.
        watchdog = {"SQUALL_WATCHDOG": "1"} if module == "test_threading" else {}
        run = subprocess.run(command, cwd=work, env=os.environ | watchdog, capture_output=True, text=True, check=False)
        logs = Path(work, "reports/runs").rglob("n1.log")
        return "".join(log.read_text(errors="replace") for log in logs), run.stderr + run.stdout


def run_module(squall: str, module: str) -> dict[str, Result]:
    """Runs every test of a module. If a test ends the run, a new run continues after it."""
    results: dict[str, Result] = {}
    following = 0
    while True:
        log, report = run_node(squall, module, following)
        log, finished, _ = log.partition("all tests have run")
        current = None
        for line in re.findall(r"@@(\[.*\])$", log, re.MULTILINE):
            index, name, outcome, error = json.loads(line)
            if outcome == "started":
                current, following = name, index + 1
            if name not in results or results[name].outcome != "failed":
                results[name] = Result(outcome, error)
        if finished and results:
            return results
        if current is None:
            sys.exit(f"error: no test of {module} started:\n{log}\n{report}")
        reason = re.search(r"^error: .*", report, re.MULTILINE)
        results[current] = Result("failed", reason[0] if reason else "the test hung, or its process exited")


def main() -> None:
    squall, modules = str(Path(sys.argv[1]).resolve()), sys.argv[2:] or MODULES
    listed = tomllib.loads((HERE / "failures.toml").read_text())
    entries = [(kind, test, entry["error"]) for kind in ("rejected", "different") for entry in listed.get(kind, []) for test in entry["tests"]]
    unused = {test for _, test, _ in entries if test.split(".")[0] in modules}
    counts: Counter[str] = Counter()
    for module in modules:
        for name, (outcome, error) in run_module(squall, module).items():
            if outcome not in ("passed", "skipped"):
                outcome = "unlisted"
                for kind, test, text in entries:
                    if fnmatchcase(name, test) and text in error and (kind == "different" or REJECTION.search(error)):
                        outcome = kind
                        unused.discard(test)
            if outcome == "unlisted":
                print(f"error: {name}: {error!r}", flush=True)
            counts[outcome] += 1
    for test in sorted(unused):
        print(f"error: {test} does not fail as listed: update failures.toml")
    print(f"{counts.total()} tests:", ", ".join(f"{count} {outcome}" for outcome, count in counts.most_common()))
    sys.exit(bool(counts["unlisted"] or unused))


if __name__ == "__main__":
    main()
