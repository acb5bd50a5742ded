#!/usr/bin/env python3
"""Compares the public Rust API with the committed listings. See README.md in this directory."""

import argparse
import difflib
import sys
from collections.abc import Iterable
from itertools import groupby
from pathlib import Path

from listing import LEAKED, REQUIRES, Entry, Listing
from rustdoc import Workspace


def parse(text: str) -> set[Entry]:
    entries, path = set(), ""
    for line in text.splitlines():
        if line.startswith("  "):
            entries.add((path, line.strip()))
        else:
            path = line
    return entries


def render(entries: Iterable[Entry]) -> str:
    groups = groupby(sorted(entries), key=lambda entry: entry[0])
    return "".join(f"{path}\n" + "".join(f"  {line}\n" for _, line in lines) for path, lines in groups)


def problems(released: set[Entry], current: set[Entry]) -> dict[str, set[Entry]]:
    """Returns the entries that break a rule, by a description of what is wrong."""
    old_paths = {path for path, _ in released}
    added = current - released
    # The first release has nothing to compare with.
    new_types = {path for path, line in added if released and line.startswith(("struct", "enum")) and path not in old_paths}
    return {
        "These released entries have disappeared or changed. Restore them, as adapters in `compat` if necessary": {
            (path, line) for path, line in released - current if not line.startswith(REQUIRES)
        },
        "Users' implementations of these released traits lack these items. Give them defaults": {
            (path, line) for path, line in added if line.startswith(REQUIRES) and path in old_paths
        },
        "These entries expose an internal type. Move them to the module `internal`": {
            (path, line) for path, line in added if LEAKED in line
        },
        "These new types could never grow. Mark them #[non_exhaustive], or move them to the module `internal`": {
            (path, line) for path, line in added if path in new_types and line.startswith("only ") and ".{" not in line
        },
    }


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("crates", type=Path, nargs="+", help="the JSON documentation of each published crate")
    parser.add_argument("--listings", type=Path, default=Path(__file__).parent, help="the directory of the listings")
    parser.add_argument("--write", action="store_true", help="accept the additions")
    parser.add_argument("--release", action="store_true", help="accept the additions, and freeze them")
    options = parser.parse_args()
    released_file, unreleased_file = options.listings / "rust-released.txt", options.listings / "rust-unreleased.txt"
    released = parse(released_file.read_text())
    current = Listing(Workspace(options.crates), released).entries()

    found = {rule: entries for rule, entries in problems(released, current).items() if entries}
    for rule, entries in found.items():
        print(f"error: {rule}:\n{render(entries)}", file=sys.stderr)
    if found:
        return 1
    if options.release:
        released = current
        released_file.write_text(render(released))
    added = render(current - released)
    if options.write or options.release:
        unreleased_file.write_text(added)
    if added != (listed := unreleased_file.read_text()):
        sys.stderr.writelines(difflib.unified_diff(listed.splitlines(True), added.splitlines(True), "listed", "actual"))
        print(
            "error: the public API differs from .ci/api/rust-unreleased.txt. Move what users do not need to the module "
            "`internal`, and accept the rest with `SQUALL_API=--write .ci/run api`.",
            file=sys.stderr,
        )
        return 1
    print(f"The Rust API has its {len(released)} released entries, and {len(current - released)} new ones.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
