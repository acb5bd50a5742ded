"""Writes the files that `squall score` reads."""

import re
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import yaml

from rewrite import Mutant

Document = dict[str, Any]
HALVES = ("develop", "unseen")


def read_system(server: Path, name: str) -> Document:
    """Returns the server's system file without its invariants, which depend on `leadership`."""
    system: Document = yaml.safe_load((server / "system.yaml").read_text())
    system.pop("invariants", None)
    return system | {"name": name}


def write_yaml(path: Path, content: object) -> None:
    path.write_text(yaml.safe_dump(content, sort_keys=False, width=200))


def write_system(path: Path, system: Document, bugs: list[str]) -> None:
    """The first of `bugs` is the default."""
    write_yaml(path, system | {"env": {"BUG": "{param.bug}"}, "params": {"bug": bugs}})


def write_half(directory: Path, half: str, system: Document, mutants: list[Mutant]) -> None:
    """`squall score` rejects a bugs.yaml with bugs that the system file beside it lacks, so each half has a directory."""
    if half == "unseen":
        directory, system = directory / half, system | {"binary": "../server"}
        directory.mkdir(exist_ok=True)
    bugs = ["none", *(it.name for it in mutants)]
    write_system(directory / f"{half}.yaml", {key: value for key, value in system.items() if key != "leadership"}, bugs)
    write_system(directory / f"{half}-led.yaml", system, bugs)
    entries = [
        {"name": it.name, "class": it.operator, "file": it.file, "line": it.line, "original": it.original, "mutated": it.mutated}
        for it in mutants
    ]
    write_yaml(directory / "bugs.yaml", entries)


def write_swarm(directory: Path, name: str) -> None:
    """Writes the search that a new user gets."""
    with tempfile.TemporaryDirectory() as project:
        subprocess.run(["squall", "init", project, "--binary", directory / "server", "--nodes", "3"], check=True, stdout=subprocess.DEVNULL)
        swarm = Path(project, "scenarios/swarm.yaml").read_text()
    (directory / "swarm.yaml").write_text(re.sub(r"(?m)^system_file: .*", f"system_file: {name}", swarm))
