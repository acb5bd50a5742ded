"""Reads the flaky tests from tests.yaml or sealed.yaml."""

import argparse
import re
import shlex
import sys
from dataclasses import dataclass
from pathlib import Path

import catalog
import yaml

ROOT = Path(__file__).resolve().parent
KEYS = "name language package affected fixed evidence cause install command symptom proof"


@dataclass(frozen=True)
class Test:
    name: str
    language: str
    affected: str
    fixed: str
    install: str
    command: list[str]
    symptom: re.Pattern[str]
    installed: Path

    def directory(self, version: str) -> Path:
        return self.installed / f"{self.name}-{version}"

    def marker(self, version: str) -> Path:
        """Returns the file that exists once a version is completely installed."""
        return self.directory(version) / ".installed"


def read_test(entry: dict[str, str], installed: Path) -> Test:
    catalog.check_keys(entry, KEYS, "")
    return Test(
        name=entry["name"],
        language=entry["language"],
        affected=entry["affected"],
        fixed=entry["fixed"],
        install=entry["install"],
        command=shlex.split(entry["command"]),
        symptom=re.compile(entry["symptom"], re.MULTILINE),
        installed=installed,
    )


def parser(description: str | None) -> argparse.ArgumentParser:
    """Returns a parser with the arguments that both scripts share."""
    result = argparse.ArgumentParser(description=description)
    result.add_argument("dir", type=Path, metavar="DIR", help="the directory with the installed versions")
    result.add_argument("names", nargs="*", metavar="NAME", help="default: all tests")
    result.add_argument("--sealed", action="store_true", help="use sealed.yaml instead of tests.yaml")
    result.add_argument("--fixed", action="store_true", help="use the fixed releases instead of the affected ones")
    return result


def select(arguments: argparse.Namespace) -> list[tuple[Test, str]]:
    """Returns the named tests, or all of them if there are no names, each with the version to use."""
    path = ROOT / ("sealed.yaml" if arguments.sealed else "tests.yaml")
    try:
        # This loader leaves scalars as text, so that the version 3.10 does not become 3.1.
        tests = {it["name"]: read_test(it, arguments.dir.resolve()) for it in yaml.load(path.read_text(), yaml.BaseLoader)}
    except (ValueError, re.error, yaml.YAMLError) as error:
        sys.exit(f"error: {path}: {error}")
    if unknown := set(arguments.names) - set(tests):
        sys.exit(f"error: {path.name} has no tests named {sorted(unknown)}")
    selected = [tests[name] for name in arguments.names or tests]
    return [(it, it.fixed if arguments.fixed else it.affected) for it in selected]
