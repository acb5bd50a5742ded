"""Compares `squall init --compose` with `docker-compose config` on the projects in compose-cases.txt.

Usage: compose.py SQUALL DOCKER_COMPOSE PROBE [CASE...]

The listed roles have no variables and commands, so each project also runs, with the probe as
every program.
"""

import hashlib
import io
import json
import os
import re
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = dict[str, Any]

SQUALL, COMPOSE, PROBE = (str(Path(path).resolve()) for path in sys.argv[1:4])
UNITS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}
RESTARTS = {"no": None, "any": "always", "unless-stopped": "always"}


@dataclass
class Case:
    """A project in a directory."""

    root: Path
    env: dict[str, str]
    options: list[str]

    def run(self, *command: str) -> str:
        return subprocess.run(command, cwd=self.root, env=self.env, capture_output=True, text=True, check=True).stdout

    def config(self, *options: str) -> Any:
        return json.loads(self.run(COMPOSE, *options, "config", "--format", "json").replace("$$", "$"))

    def init(self) -> str:
        options = ["--compose" if word == "-f" else word for word in self.options]
        files = [] if "-f" in self.options else ["--compose", "compose.yaml"]
        return self.run(SQUALL, "init", "--test", "true", *files, *options)


def cases(work: Path) -> Iterator[Case]:
    for text in Path(__file__).with_name("compose-cases.txt").read_text().split("\n=== ")[1:]:
        head, body = text.split("\n", 1)
        name, *words = head.split()
        for part in f"compose.yaml\n{body}".split("\n--- "):
            path, _, contents = part.partition("\n")
            (work / name / path).parent.mkdir(parents=True, exist_ok=True)
            (work / name / path).write_text(contents + "\n")
        env = {"PATH": os.environ["PATH"], "HOME": str(work)} | dict(word.split("=") for word in words if "=" in word)
        yield Case(work / name, env, [word for word in words if "=" not in word])


def archive(files: dict[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as tar:
        for name, contents in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(contents), 0o755
            tar.addfile(entry, io.BytesIO(contents))
    return buffer.getvalue()


def probe_image() -> bytes:
    layer = archive(dict.fromkeys(["entry", "start", "bin/sh", "bin/run", "bin/check"], Path(PROBE).read_bytes()))
    config = {
        "architecture": "amd64",
        "os": "linux",
        "config": {"Entrypoint": ["/entry"], "Cmd": ["default"]},
        "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]},
    }
    manifest = [{"Config": "config.json", "RepoTags": ["probe:1"], "Layers": ["layer.tar"]}]
    return archive({"layer.tar": layer, "config.json": json.dumps(config).encode(), "manifest.json": json.dumps(manifest).encode()})


def normalized(value: Any) -> Any:
    """Removes empty entries, and converts durations to seconds."""
    if isinstance(value, dict):
        return {key: normalized(item) for key, item in value.items() if normalized(item)}
    if isinstance(value, str) and re.fullmatch(r"([\d.]+(ms|s|m|h))+", value):
        return sum(float(number) * UNITS[unit] for number, unit in re.findall(r"([\d.]+)([a-z]+)", value))
    return value


def count(service: Json) -> int:
    return int(service.get("deploy", {}).get("replicas", service.get("scale", 1)))


def expected_storage(service: Json, project: Json, root: Path) -> Json:
    volumes: Json = {path.split(":")[0]: "memory" for path in service.get("tmpfs", [])}
    mounts = {}
    for mount in service.get("volumes", []):
        source, target = mount.get("source"), mount["target"]
        users = [other for it in project["services"].values() for other in it.get("volumes", []) * count(it) if source and other.get("source") == source]
        is_shared = len(users) > 1 and not all(it.get("read_only") for it in users)
        host = mount["type"] == "bind" and source.replace(str(root), ".")
        if host and mount.get("read_only") and not is_shared:
            mounts[target] = host
        else:
            options = {"shared": is_shared and Path(source).name, "from": host, "read_only": mount.get("read_only")}
            volumes[target] = "memory" if mount["type"] == "tmpfs" else normalized(options) or "disk"
    for section, base in [("secrets", "/run/secrets"), ("configs", "/")]:
        for grant in service.get(section, []):
            file = project[section][grant["source"]]["file"]
            mounts[str(Path(base, grant.get("target", grant["source"])))] = file.replace(str(root), ".")
    return {"volumes": volumes, "mounts": mounts}


def expected_launch(service: Json) -> Json:
    entry, command = service.get("entrypoint"), service.get("command")
    if entry is None:
        entry, command = ["/entry"], ["default"] if command is None else command
    kind, *check = service.get("healthcheck", {}).get("test", ["NONE"])
    return {
        "args": entry + (command or []),
        "check": ["/bin/sh", "-c", *check] if kind == "CMD-SHELL" else check,
        "env": sorted(f"{name}={value}" for name, value in service.get("environment", {}).items() if value is not None),
    }


def expected_role(name: str, project: Json) -> Json:
    services = project["services"]
    service = services[name]
    health = service.get("healthcheck", {})
    restart = service.get("deploy", {}).get("restart_policy", {}).get("condition", service.get("restart", "no"))
    aliases = [alias for it in service["networks"].values() for alias in (it or {}).get("aliases", [])]
    aliases += [link.split(":")[1] for it in services.values() for link in it.get("links", []) if link.startswith(f"{name}:")]
    conditions = [it.get("depends_on", {}).get(name, {}).get("condition") for it in services.values()]
    ports = [it for it in service.get("ports", []) if it["protocol"] == "tcp" and "published" in it]
    return {key: service.get(key) for key in ["user", "hostname", "init", "read_only"]} | {
        "service": name,
        "image": service.get("image", f"{project['name']}-{name}"),
        "count": count(service),
        "stdin_open": service.get("stdin_open") or service.get("tty"),
        "job": "service_completed_successfully" in conditions,
        "publish": {it["published"].split("-")[0]: it["target"] for it in ports},
        "workdir": service.get("working_dir"),
        "groups": service.get("group_add"),
        "aliases": sorted(filter(None, [*aliases, service.get("container_name")])),
        "depends_on": {other: it["condition"].split("_")[1] for other, it in service.get("depends_on", {}).items() if other in services},
        "health": "none" if health.get("disable") or health.get("test") == ["NONE"] else health | {"test": None},
        "restart": RESTARTS.get(restart, restart.split(":")[0]),
        "stop": {"signal": service.get("stop_signal"), "grace": service.get("stop_grace_period")},
    }


def generated_system(case: Case) -> Any:
    """Parses system.yaml and its roles as an extension in a Compose file."""
    roles = case.run(SQUALL, "list", "roles")
    text = (case.root / "system.yaml").read_text() + "nodes:\n  " + roles.replace("\n", "\n  ")
    (case.root / "wrapped.yaml").write_text("services: {}\nx-system:\n  " + text.replace("\n", "\n  "))
    return case.config("-f", "wrapped.yaml", *([] if "-f" in case.options else case.options))["x-system"]


def observed_launches(case: Case, system: Json) -> Iterator[Json]:
    roles = {name: {"service": name, "count": 1, "image": "../probe.tar"} for name in system["nodes"]}
    # Roles with a `service` neither select services nor add the override file.
    override = [] if "-f" in case.options else [it.name for it in case.root.glob("compose.override.*")]
    compose = {"files": system["compose"]["files"] + override, "env_files": system["compose"].get("env_files", [])}
    probe = {"format": 1, "name": system["name"], "compose": compose, "nodes": roles}
    # Without a check, the verdict would be unknown.
    probe["checks"] = {"runs": {"run": ["check", "--quiet"]}}
    (case.root / "probe.yaml").write_text(json.dumps(probe))
    (case.root / "idle.yaml").write_text("format: 1\nname: idle\nworkloads: []\nduration: 1s\n")
    case.run(SQUALL, "run", "idle.yaml", "--system", "probe.yaml", "--save")
    for number in range(1, len(roles) + 1):
        lines = re.findall(r"probe (\w+) ([0-9a-f]+)", next(case.root.rglob(f"n{number}.log")).read_text())
        seen = {label: bytes.fromhex(text).decode().split("\0")[:-1] for label, text in lines}
        yield seen | {"env": sorted(it for it in seen["env"] if not re.match(r"(PATH|HOME|HOSTNAME|ANTITHESIS_\w+)=", it))}


def differences(case: Case) -> Iterator[str]:
    if case.root.name.startswith("invalid-"):
        for tool in ["Compose", "Squall"]:
            try:
                _ = case.init() if tool == "Squall" else case.config()
                yield f"{tool} accepts it"
            except subprocess.CalledProcessError as error:
                if tool == "Squall" and "compose.yaml:1: " not in error.stderr:
                    yield f"the error has no location: {error.stderr}"
        return
    project = case.config(*case.options)
    case.init()
    system = generated_system(case)
    if (system["name"], set(system["nodes"])) != (project["name"], set(project["services"])):
        yield f"the project is {system['name']}, with {list(system['nodes'])}"
        return
    for (name, role), launch in zip(system["nodes"].items(), observed_launches(case, system), strict=True):
        service = project["services"][name]
        found = normalized(role | launch | {"clients": None, "ports": None})
        expected = normalized(expected_role(name, project) | expected_storage(service, project, case.root) | expected_launch(service))
        for key in sorted(found | expected):
            if found.get(key) != expected.get(key):
                yield f"{name}.{key} is {found.get(key)}, expected {expected.get(key)}"


def main() -> int:
    results = []
    with tempfile.TemporaryDirectory() as work:
        Path(work, "probe.tar").write_bytes(probe_image())
        for case in cases(Path(work).resolve()):
            if sys.argv[4:] and case.root.name not in sys.argv[4:]:
                continue
            try:
                problems = list(differences(case))
            except subprocess.CalledProcessError as error:
                problems = [f"{error}\n{error.stdout}{error.stderr}"]
            for problem in problems:
                print(f"{case.root.name}: {problem}")
            results.append(not problems)
    print(f"{sum(results)} of {len(results)} Compose projects agree with docker-compose config")
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
