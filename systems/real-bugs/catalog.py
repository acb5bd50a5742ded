"""Reads the systems and bugs of the benchmark from their bugs.yaml files."""

import argparse
import re
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parent
CLASSES = ("consensus", "storage", "other")
ORIGINS = ("reported", "unreported", "mutant")


@dataclass(frozen=True)
class Signature:
    """Distinguishes the failures of one bug from all others."""

    fingerprint: str
    text: list[str]
    not_text: list[str]
    passes_on: str | None

    def matches_fingerprint(self, fingerprints: list[str]) -> bool:
        return any(re.search(self.fingerprint, it) for it in fingerprints)

    def matches_text(self, text: str) -> bool:
        def occurs(pattern: str) -> bool:
            return re.search(pattern, text, re.MULTILINE) is not None

        return all(map(occurs, self.text)) and not any(map(occurs, self.not_text))


@dataclass(frozen=True)
class Bug:
    name: str
    kind: str
    origin: str
    version: str
    fixed: str | None
    proof: Path
    seed: int
    seeds: int
    signature: Signature

    @property
    def group(self) -> str:
        """The class under which the bug is totalled, which sets mutants apart from real bugs."""
        return f"{self.kind}-mutant" if self.origin == "mutant" else self.kind


@dataclass(frozen=True)
class System:
    source: Path
    installed: Path
    nodes: int
    without: list[str]
    bugs: list[Bug]

    @property
    def name(self) -> str:
        return self.source.name

    def affected_versions(self) -> list[str]:
        return list(dict.fromkeys(bug.version for bug in self.bugs))

    def needed_versions(self) -> list[str]:
        versions = (it for bug in self.bugs for it in (bug.version, bug.fixed, bug.signature.passes_on))
        return list(dict.fromkeys(it for it in versions if it))

    def directory(self, version: str) -> Path:
        return self.installed / f"{self.name}-{version}"

    def file(self, version: str) -> Path:
        """Returns the system file of an installed version."""
        path = self.directory(version) / "system.yaml"
        if not path.exists():
            sys.exit(f"error: {path} does not exist; run `install` first")
        return path


def check_keys(entry: dict[str, Any], required: str, optional: str) -> None:
    if missing := set(required.split()) - set(entry):
        raise ValueError(f"{entry.get('name', 'an entry')} lacks the keys {sorted(missing)}")
    if unknown := set(entry) - set(f"{required} {optional}".split()):
        raise ValueError(f"unknown keys {sorted(unknown)}; expected {required} {optional}")


def read_bug(source: Path, entry: dict[str, Any]) -> Bug:
    check_keys(entry, "name class about version proof signature", "origin report fixed seed seeds")
    origin = entry.get("origin", "reported")
    if origin not in ORIGINS:
        raise ValueError(f"the origin of {entry['name']} must be one of {ORIGINS}")
    if (origin == "reported") != ("report" in entry):
        raise ValueError(f"{entry['name']} needs either a report, or the origin unreported or mutant")
    if entry["class"] not in CLASSES:
        raise ValueError(f"the class of {entry['name']} must be one of {CLASSES}")
    keys = entry["signature"]
    check_keys(keys, "fingerprint", "text not_text passes_on")
    text, not_text = ([it] if isinstance(it, str) else it for it in (keys.get("text", []), keys.get("not_text", [])))
    for pattern in (keys["fingerprint"], *text, *not_text):
        re.compile(pattern)
    return Bug(
        name=entry["name"],
        kind=entry["class"],
        origin=origin,
        version=entry["version"],
        fixed=entry.get("fixed"),
        proof=source / entry["proof"],
        seed=int(entry.get("seed", 0)),
        seeds=int(entry.get("seeds", 10)),
        signature=Signature(keys["fingerprint"], text, not_text, keys.get("passes_on")),
    )


def read_system(path: Path, installed: Path) -> System:
    try:
        # This loader leaves scalars as text, so that the version 3.10 does not become 3.1.
        keys = yaml.load(path.read_text(), yaml.BaseLoader)
        check_keys(keys, "nodes bugs", "without")
        bugs = [read_bug(path.parent, entry) for entry in keys["bugs"]]
        return System(path.parent, installed, int(keys["nodes"]), keys.get("without", []), bugs)
    except (ValueError, re.error, yaml.YAMLError) as error:
        sys.exit(f"error: {path}: {error}")


def parser(description: str | None) -> argparse.ArgumentParser:
    """Returns a parser with the arguments that all the scripts share."""
    result = argparse.ArgumentParser(description=description)
    result.add_argument("dir", type=Path, metavar="DIR", help="the directory with the installed versions")
    result.add_argument("--sealed", action="store_true", help="use the systems in sealed/ instead of the others")
    return result


def select(arguments: argparse.Namespace, names: list[str]) -> list[System]:
    """Reads the named systems, or all of them if there are no names."""
    root = ROOT / "sealed" if arguments.sealed else ROOT
    paths = {path.parent.name: path for path in sorted(root.glob("*/bugs.yaml"))}
    if unknown := set(names) - set(paths):
        sys.exit(f"error: unknown systems {sorted(unknown)}; expected one of {list(paths)}")
    return [read_system(paths[name], arguments.dir.resolve()) for name in names or paths]
