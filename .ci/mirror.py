#!/usr/bin/env python3
"""Makes a directory equal to a fresh clone of a working tree, apart from the builds and tools that it has.

Usage: .ci/mirror.py SOURCE CACHE

The copy is CACHE/tree. It gets the files in git's index with their present contents, and the commit of SOURCE. A file is
rewritten only if it differs, so cargo rebuilds what it would after an edit, also if the commit is older than the last one.
Everything else is deleted, so no result of an earlier run remains. The caller must hold CACHE/lock.
"""

import os
import shutil
import stat
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

# Builds are dropped beyond this size, because cargo never removes those of old dependencies and settings.
MAX_BYTES = 30 << 30
# What `target` keeps besides its profiles: the tools that the stages install, and what rustdoc builds.
TARGET_ENTRIES = {"ci-tools", "doc", ".rustdoc_fingerprint.json", "CACHEDIR.TAG"}
# What cargo needs of a profile's directory. It links the programs beside them again in every build.
PROFILE_ENTRIES = {".cargo-lock", "build", "incremental"}
# Debug builds do not watch this directory for new entries, and this script bundles them.
BUNDLED, BUNDLER = Path("systems"), Path("sim/cli/commands/build.rs")


def git(directory: Path, *arguments: str) -> str:
    # A hook sets variables that would redirect every command to its own repository.
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("GIT_DIR", "GIT_INDEX", "GIT_WORK"))}
    return os.fsdecode(subprocess.check_output(["git", "-C", directory, *arguments], env=environment))


def list_files(source: Path, *options: str) -> set[Path]:
    names = git(source, "ls-files", "-z", *options).split("\0")
    return {Path(name) for name in names if (source / name).is_symlink() or (source / name).is_file()}


def is_directory(path: Path) -> bool:
    return path.is_dir() and not path.is_symlink()


def remove(path: Path) -> None:
    if is_directory(path):
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)


def read(path: Path) -> tuple[str, bytes] | None:
    """Returns what git records of a file: its kind and its contents."""
    if path.is_symlink():
        return "link", os.fsencode(os.readlink(path))
    if not path.is_file():
        return None
    return "program" if path.stat().st_mode & stat.S_IXUSR else "file", path.read_bytes()


def write(path: Path, kind: str, contents: bytes) -> None:
    remove(path)
    path.parent.mkdir(parents=True, exist_ok=True)
    if kind == "link":
        path.symlink_to(os.fsdecode(contents))
    else:
        path.write_bytes(contents)
        path.chmod(0o755 if kind == "program" else 0o644)


def remove_others(tree: Path, files: set[Path]) -> None:
    directories = {parent for file in files for parent in file.parents}
    pending = [path for path in tree.iterdir() if path.name not in (".git", "target")]
    while pending:
        path = pending.pop()
        name = path.relative_to(tree)
        if is_directory(path) and name in directories:
            pending.extend(path.iterdir())
        elif is_directory(path) or name not in files:
            remove(path)


def affected_by_new(file: Path, tree: Path) -> Iterator[Path]:
    """Yields the files whose build a new file changes without cargo's knowledge."""
    if file.suffix == ".rs":
        # A module must not have both `name.rs` and `name/mod.rs`.
        yield Path(f"{file.parent}.rs") if file.name == "mod.rs" else file.with_suffix("") / "mod.rs"
    if file.is_relative_to(BUNDLED) and not tree.joinpath(*file.parts[:2]).exists():
        yield BUNDLER


def copy_files(source: Path, tree: Path, files: set[Path]) -> None:
    remove_others(tree, files)
    new = [file for file in files if not os.path.lexists(tree / file)]
    affected = {other for file in new for other in affected_by_new(file, tree)}
    for file in files:
        wanted = read(source / file)
        if wanted is not None and (file in affected or read(tree / file) != wanted):
            write(tree / file, *wanted)


def copy_commit(source: Path, tree: Path) -> None:
    commit = git(source, "rev-parse", "HEAD").strip()
    if not (tree / ".git/HEAD").exists():
        git(tree, "init", "--quiet", "--initial-branch=main")
    # An interrupted command may have left its lock.
    for lock in (tree / ".git").rglob("*.lock"):
        lock.unlink()
    # Cargo cannot fetch from a shallow repository, which an earlier source may have left.
    if (tree / ".git/shallow").exists():
        git(tree, "fetch", "--quiet", "--no-tags", "--no-auto-gc", "--update-shallow", "--unshallow", str(source), "HEAD")
    # A release build watches the log of HEAD, which must not grow without a reason.
    if git(tree, "for-each-ref", "--format=%(objectname)", "refs/heads/main").strip() != commit:
        git(tree, "fetch", "--quiet", "--no-tags", "--no-auto-gc", "--update-shallow", str(source), "HEAD")
        git(tree, "update-ref", "HEAD", commit)
    git(tree, "add", "--all", "--force", "--", ".", ":!target")


def remove_results(directory: Path) -> None:
    """Removes everything from a target directory except cargo's builds, of which some are in nested target directories."""
    is_profile = (directory / ".cargo-lock").is_file()
    for path in directory.iterdir():
        if path.name in (PROFILE_ENTRIES if is_profile else TARGET_ENTRIES):
            continue
        if is_directory(path) and not is_profile and path.name != "tmp":
            remove_results(path)
            if not any(path.iterdir()):
                path.rmdir()
        else:
            remove(path)


def size_of(directory: Path) -> int:
    return int(subprocess.check_output(["du", "--summarize", "--block-size=1", directory]).split()[0])


def reason_to_drop(target: Path, stamp: Path, compiler: str) -> str | None:
    if stamp.read_text() != compiler:
        return "the compiler has changed"
    if stamp.stat().st_mtime > time.time():
        return "the clock was set back, so cargo would take changed files for old ones"
    if size_of(target) > MAX_BYTES:
        return f"they exceed {MAX_BYTES >> 30} GiB"
    return None


def mirror(source: Path, cache: Path, compiler: str) -> None:
    tree, stamp = cache / "tree", cache / "compiler"
    target = tree / "target"
    if tree.exists() and not stamp.exists():
        sys.exit(f"error: {tree} was not made by .ci/run, which would delete its files. Set SQUALL_CI_CACHE to another directory")
    if target.exists():
        remove_results(target)
        if reason := reason_to_drop(target, stamp, compiler):
            print(f"Dropping the builds in {target}: {reason}")
            remove(target)
    cache.mkdir(parents=True, exist_ok=True)
    stamp.write_text(compiler)
    # Cargo creates this only when it compiles a test.
    (target / "tmp").mkdir(parents=True, exist_ok=True)
    copy_files(source, tree, list_files(source, "--cached"))
    copy_commit(source, tree)


def main(source: Path, cache: Path) -> None:
    if not (source / ".git").exists():
        sys.exit(f"error: {source} is not a git checkout, so it cannot be copied. Use .ci/run --here")
    if source.is_relative_to(cache) or cache.is_relative_to(source):
        sys.exit(f"error: the checkout {source} and the cache {cache} overlap. Set SQUALL_CI_CACHE, or use .ci/run --here")
    mirror(source, cache, subprocess.check_output(["rustc", "--version", "--verbose"], text=True))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve())
