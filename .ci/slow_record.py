#!/usr/bin/env python3
"""Reads and writes .ci/slow-stages.tsv, the record of when each part of a slow stage last passed.

    .ci/slow_record.py oldest                   prints the part that passed longest ago, and as much of its stage as fits in 15 minutes
    .ci/slow_record.py check                    fails if a part has not passed since the release before the last
    .ci/slow_record.py passed PART CPU-SECONDS  records a pass of the present commit
"""

import dataclasses
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path

HERE = Path(__file__).resolve().parent
RECORD = HERE / "slow-stages.tsv"
HEADER = """\
# When each part of a slow stage last passed. `.ci/run` writes this file.
# part\ttime (UTC)\tcommit\tlatest release\tCPU-seconds, with the builds that it needed
"""
# The CPU-seconds that two cores provide in about 15 minutes.
TURN_CPU_SECONDS = 1650


@dataclasses.dataclass(frozen=True)
class Pass:
    time: str
    commit: str
    # The latest release at that time. Unlike the commit, it can be compared after a rebase and in a shallow clone.
    release: str
    cpu_seconds: str


def parse(text: str) -> dict[str, Pass]:
    record = {}
    for number, line in enumerate(text.splitlines(), 1):
        if line.startswith("#") or not line.strip():
            continue
        part, *fields = line.split("\t")
        if len(fields) != len(dataclasses.fields(Pass)):
            sys.exit(f"error: {RECORD}:{number}: expected five fields with tabs between them. Restore the line, or delete it and run its part")
        record[part] = Pass(*fields)
    return record


def render(record: dict[str, Pass]) -> str:
    return HEADER + "".join("\t".join([part, *dataclasses.astuple(record[part])]) + "\n" for part in sorted(record))


def oldest(record: dict[str, Pass], parts: list[str]) -> list[str]:
    first, *others = sorted(parts, key=lambda part: record[part].time if part in record else "")
    costs = {part: int(passed.cpu_seconds) for part, passed in record.items() if passed.cpu_seconds.isdigit()}
    chosen = [first]
    for part in others:
        if part.split("/")[0] == first.split("/")[0] and sum(costs.get(each, 0) for each in [*chosen, part]) <= TURN_CPU_SECONDS:
            chosen.append(part)
    return chosen


def overdue(record: dict[str, Pass], parts: list[str], releases: list[str]) -> list[str]:
    return [part for part in parts if part not in record or record[part].release not in releases[-2:]]


def tested_commit(checkout: Path) -> str:
    """Returns the commit, followed by `+` if any file but the record differs from it. Outside git, returns `-`."""
    head = subprocess.run(["git", "rev-parse", "--short=8", "HEAD"], cwd=checkout, capture_output=True, text=True, check=False)
    if head.returncode != 0:
        return "-"
    diff = subprocess.run(["git", "diff", "--quiet", "HEAD", "--", ".", f":!.ci/{RECORD.name}"], cwd=checkout, check=False)
    return head.stdout.strip() + ("+" if diff.returncode != 0 else "")


def main(arguments: list[str]) -> None:
    record = parse(RECORD.read_text())
    releases = (HERE / "fixtures/releases.txt").read_text().split()
    parts = sorted(f"{path.parent.name}/{path.stem}" for path in HERE.glob("stages/*/*.sh") if path.parent.name != "benchmarks")
    match arguments:
        case ["oldest"]:
            print(*oldest(record, parts))
        case ["check"]:
            if unlisted := {path.name for path in (HERE / "fixtures").iterdir() if path.is_dir()} - set(releases):
                sys.exit(f"error: add {', '.join(sorted(unlisted))} to .ci/fixtures/releases.txt")
            if late := " ".join(overdue(record, parts, releases)):
                sys.exit(f"error: these parts have not passed since the release {releases[-2]}. Run `.ci/run {late}`, and commit {RECORD.name}")
        case ["passed", part, cpu_seconds]:
            record[part] = Pass(f"{datetime.now(UTC):%Y-%m-%d %H:%M}", tested_commit(HERE.parent), releases[-1], cpu_seconds)
            RECORD.write_text(render({part: record[part] for part in parts if part in record}))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
