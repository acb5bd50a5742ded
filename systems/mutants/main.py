"""Builds each system with its mutants in DIR/SYSTEM, and selects two halves of them for `squall score`."""

import argparse
import shutil
from collections import Counter
from pathlib import Path

import libraft
import output
import raft_rs
from rewrite import OPERATORS, Mutant
from selection import Runner, select

SYSTEMS = {"libraft": (libraft.SERVER, libraft.build), "raft-rs": (raft_rs.SERVER, raft_rs.build)}


def print_row(*cells: object) -> None:
    print(f"{cells[0]:<10}" + "".join(f"{cell:>19}" for cell in cells[1:]), flush=True)


def install(name: str, directory: Path, limit: int, jobs: int) -> None:
    server, build = SYSTEMS[name]
    (directory / "build").mkdir(parents=True, exist_ok=True)
    mutants = build(directory / "build", directory / "server", jobs)
    system = output.read_system(server, name)
    stages: dict[str, list[Mutant]] = {}
    print_row(name, *OPERATORS, "total")
    for stage, members in select(Runner(directory, system, jobs), mutants, limit):
        stages[stage] = members
        counts = Counter(it.operator for it in members)
        print_row(stage, *(counts[operator] for operator in OPERATORS), len(members))
    for half in output.HALVES:
        output.write_half(directory, half, system, stages[half])
    output.write_swarm(directory, name)


def main() -> None:
    parser = argparse.ArgumentParser(prog="install", description=__doc__)
    parser.add_argument("directory", type=Path, metavar="DIR")
    parser.add_argument("systems", nargs="*", metavar="SYSTEM", help=f"{' or '.join(SYSTEMS)} (default: all)")
    parser.add_argument("--limit", type=int, default=48, help="the mutants of each system, in both halves together (default: 48)")
    parser.add_argument("--jobs", type=int, default=1, help="parallel jobs for Cargo and the survey (default: 1)")
    options = parser.parse_intermixed_args()
    if unknown := [name for name in options.systems if name not in SYSTEMS]:
        parser.error(f"unknown system {unknown[0]}; expected {' or '.join(SYSTEMS)}")
    if options.limit < 2 or options.jobs < 1:
        parser.error("--limit must be at least 2, and --jobs at least 1")
    if not shutil.which("squall"):
        parser.error("squall is not on PATH")
    for name in options.systems or SYSTEMS:
        install(name, options.directory.resolve() / name, options.limit, options.jobs)


if __name__ == "__main__":
    main()
