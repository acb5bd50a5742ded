"""Builds the server of ../real-bugs/sealed/f with all mutants of raft-rs."""

import json
import os
import shutil
from pathlib import Path
from subprocess import check_call

import rust_operators
from rewrite import Mutant, rewrite

HERE = Path(__file__).resolve().parent
SERVER = HERE.parent / "real-bugs/sealed/f"
# A store that is meant for tests, and the tests that have files of their own.
SKIPPED = ("storage.rs", "datadriven_test.rs")


def build(work: Path, executable: Path, jobs: int) -> list[Mutant]:
    library = work / "library"
    shutil.rmtree(library, ignore_errors=True)
    manifest = (SERVER / "Cargo.toml").read_text().replace('"src/main.rs"', json.dumps(str(SERVER / "src/main.rs")))
    (work / "Cargo.toml").write_text(manifest)
    check_call(["cargo", "vendor", "--quiet"], cwd=work)
    (work / "vendor/raft").rename(library)
    shutil.rmtree(work / "vendor")
    (work / "Cargo.toml").write_text(manifest + '[patch.crates-io]\nraft = { path = "library" }\n')

    source = library / "src"
    mutants = rewrite(library, [path for path in source.rglob("*.rs") if path.name not in SKIPPED], rust_operators.RULES)
    (source / "mutant_names.inc").write_text(json.dumps([it.name for it in mutants]))
    shutil.copy(HERE / "runtime/mutant.rs", source)
    with (source / "lib.rs").open("a") as root:
        root.write("mod mutant;\n")

    environment = os.environ | {"RUSTFLAGS": "--cap-lints=allow"}
    check_call(["cargo", "build", "--quiet", "--release", f"--jobs={jobs}", "--target-dir=target"], cwd=work, env=environment)
    shutil.copy(work / "target/release/server", executable)
    return mutants
