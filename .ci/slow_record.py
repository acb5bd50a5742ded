#!/usr/bin/env python3
"""Reads and writes .ci/slow-stages.tsv, the record of when each slow stage last passed.

    .ci/slow_record.py oldest STAGE...                  prints the one that passed longest ago
    .ci/slow_record.py check STAGE...                   fails if one has not passed since the release before the last
    .ci/slow_record.py passed STAGE SECONDS CPU-SECONDS  records a pass of the present commit
"""

import dataclasses
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path

HERE = Path(__file__).resolve().parent
RECORD = HERE / "slow-stages.tsv"
HEADER = """\
# When each slow stage last passed. `.ci/run` writes this file.
# stage\ttime (UTC)\tcommit\tlatest release\tseconds\tCPU-seconds
"""


@dataclasses.dataclass(frozen=True)
class Pass:
    time: str
    commit: str
    # The latest release at that time. Unlike the commit, it can be compared after a rebase and in a shallow clone.
    release: str
    seconds: str
    cpu_seconds: str


def parse(text: str) -> dict[str, Pass]:
    record = {}
    for number, line in enumerate(text.splitlines(), 1):
        if line.startswith("#") or not line.strip():
            continue
        stage, *fields = line.split("\t")
        if len(fields) != len(dataclasses.fields(Pass)):
            sys.exit(f"error: {RECORD}:{number}: expected six fields with tabs between them. Restore the line, or delete it and run its stage")
        record[stage] = Pass(*fields)
    return record


def render(record: dict[str, Pass]) -> str:
    return HEADER + "".join("\t".join([stage, *dataclasses.astuple(record[stage])]) + "\n" for stage in sorted(record))


def oldest(record: dict[str, Pass], stages: list[str]) -> str:
    return min(stages, key=lambda stage: record[stage].time if stage in record else "")


def overdue(record: dict[str, Pass], stages: list[str], releases: list[str]) -> list[str]:
    return [stage for stage in stages if stage not in record or record[stage].release not in releases[-2:]]


def main(arguments: list[str]) -> None:
    record = parse(RECORD.read_text())
    releases = (HERE / "fixtures/releases.txt").read_text().split()
    match arguments:
        case ["oldest", *stages] if stages:
            print(oldest(record, stages))
        case ["check", *stages] if stages:
            if unlisted := {path.name for path in (HERE / "fixtures").iterdir() if path.is_dir()} - set(releases):
                sys.exit(f"error: add {', '.join(sorted(unlisted))} to .ci/fixtures/releases.txt")
            if late := " ".join(overdue(record, stages, releases)):
                sys.exit(f"error: these slow stages have not passed since the release {releases[-2]}. Run `.ci/run {late}`, and commit {RECORD.name}")
        case ["passed", stage, seconds, cpu_seconds]:
            commit = subprocess.check_output(["git", "rev-parse", "--short=8", "HEAD"], cwd=HERE, text=True).strip()
            record[stage] = Pass(f"{datetime.now(UTC):%Y-%m-%d %H:%M}", commit, releases[-1], seconds, cpu_seconds)
            RECORD.write_text(render(record))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
