"""Compares the cost of the ticket office in images with that of the same programs, entry points and settings from the host.

Run it in systems/tickets after `squall init`, with `squall` in PATH and a warm cache of images. It needs python3-yaml and the services' packages.
"""

import json
import os
import shlex
import shutil
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import yaml

PAIRS = 3
SCENARIO = {
    "format": 1,
    "name": "cost",
    "workloads": [{"commands": {"clients": 1, "think": "500ms"}}],
    "duration": "10s",
    "faults": [{"at": "5s", "restart": {"target": "all", "unseen": True, "after_responses": 2}}],
}
USERS = {"root": 0, "nginx": 101, "redis": 998, "postgres": 999, "app": 1000, "nobody": 65534}
APP = {"binary": "./builder/app.sh", "workdir": "/app", "mounts": {"/app": "app"}, "volumes": {"/srv/receipts": "disk"}}
# What each role's image would supply.
ON_HOST: dict[str, dict[str, Any]] = {
    "proxy": {
        "binary": "./builder/nginx.sh",
        "args": ["nginx", "-g", "daemon off;"],
        "volumes": {"/etc/nginx": {"from": "host/nginx"}, "/var/lib/nginx": "disk", "/var/log/nginx": "memory"},
        "stop": {"signal": "SIGQUIT"},
    },
    "api": {**APP, "args": ["python3", "api.py"]},
    "worker": APP,
    "migrate": APP,
    "files": {"binary": "busybox"},
    "db": {
        "binary": "./builder/postgres.sh",
        "env": {"PATH": "/usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin", "PGDATA": "/var/lib/postgresql/data", "LANG": "C.UTF-8"},
        "stop": {"signal": "SIGINT"},
    },
    "queue": {"binary": "./builder/redis.sh"},
}


def write_host_system(path: Path) -> None:
    Path("host/nginx/conf.d").mkdir(parents=True, exist_ok=True)
    shutil.copy("builder/nginx.conf", "host/nginx")
    Path("host/passwd").write_text("".join(f"{name}:x:{number}:{number}::/:/bin/sh\n" for name, number in USERS.items()))
    Path("host/group").write_text("".join(f"{name}:x:{number}:\n" for name, number in USERS.items()))
    system = yaml.safe_load(Path("system.yaml").read_text())
    system["nodes"] = yaml.safe_load(subprocess.check_output(["squall", "list", "roles"]))
    services = yaml.safe_load(Path("compose.yaml").read_text())["services"]
    system.update(user="root", env={"PATH": "/usr/sbin:/usr/bin"}, mounts={"/etc/passwd": "host/passwd", "/etc/group": "host/group"})
    for name, role in system["nodes"].items():
        del role["image"]
        role.pop("init", None)
        # /data is already the disk of a host's program.
        role.get("volumes", {}).pop("/data", None)
        system["nodes"][name] = {"args": shlex.split(services[name].get("command", ""))} | ON_HOST[name] | role
    path.write_text(json.dumps(system))


def memory(pid: int) -> int:
    """Returns the proportional set size of a process and its descendants, in kB."""
    try:
        own = int(Path(f"/proc/{pid}/smaps_rollup").read_text().split("Pss:")[1].split()[0])
        children = [int(child) for task in Path(f"/proc/{pid}/task").iterdir() for child in (task / "children").read_text().split()]
    except (OSError, IndexError):
        # It has exited.
        return 0
    return own + sum(map(memory, children))


def measure(system: str) -> tuple[float, float]:
    """Returns the CPU-seconds and the peak memory in MB of one run, including its start-up."""
    before, peak = os.times(), 0
    with open("cost.log", "w") as log:
        run = subprocess.Popen(["squall", "run", "cost.yaml", "--system", system], stdout=log, stderr=log)
    while run.poll() is None:
        peak = max(peak, memory(run.pid))
        time.sleep(0.2)
    if run.returncode != 0:
        sys.exit(f"error: the run of {system} failed:\n{Path('cost.log').read_text()}")
    after = os.times()
    cpu = after.children_user + after.children_system - before.children_user - before.children_system
    print(f"{system}: {cpu:.2f} CPU-s, {peak / 1024:.0f} MB", flush=True)
    return cpu, peak / 1024


def main() -> None:
    write_host_system(Path("host.yaml"))
    Path("cost.yaml").write_text(json.dumps(SCENARIO))
    pairs = [(measure("host.yaml"), measure("system.yaml")) for _ in range(PAIRS)]
    for index, name in enumerate(["CPU time", "memory"]):
        ratios = [images[index] / host[index] for host, images in pairs]
        print(f"{name} with images, relative to the host: {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")


if __name__ == "__main__":
    main()
