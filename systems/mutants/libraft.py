"""Builds the server of ../real-bugs/libraft with all mutants of libraft."""

import re
import shutil
from pathlib import Path
from subprocess import check_call

import c_operators
from rewrite import Mutant, rewrite

HERE = Path(__file__).resolve().parent
SERVER = HERE.parent / "real-bugs/libraft"
# What `configure` chooses for Debian's build, which has no assertions.
DEFINES = ["-D_GNU_SOURCE", "-DNDEBUG", "-DV0_ENABLED", "-DLZ4_AVAILABLE", "-DHAVE_LINUX_AIO_ABI_H"]


def build(work: Path, executable: Path, _jobs: int) -> list[Mutant]:
    library = work / "library"
    shutil.rmtree(library, ignore_errors=True)
    check_call([HERE / "debian-source", "trixie", "raft", "0.22.1", library])
    header = (library / "include/raft.h.in").read_text().replace("@enable_v0@", "yes")
    # These checks of the size of structures are not valid C++.
    (library / "include/raft.h").write_text(re.sub(r"(?m)^RAFT__ASSERT_COMPATIBILITY\(.*", "", header))

    sources = sorted(path for path in library.glob("src/*.c") if path.name != "fixture.c")
    mutants = rewrite(library, [path for path in sources if path.name != "tracing.c"], c_operators.RULES)
    (library / "mutant_names.inc").write_text("".join(f'"{it.name}",\n' for it in mutants))

    runtime = HERE / "runtime"
    options = ["-O1", "-g1", "-pthread"]
    check_call(["cc", "-std=gnu11", *options, *DEFINES, "-I.", "-include", runtime / "mutant.h", "-c", runtime / "mutant.c", *sources], cwd=library)
    inputs = [SERVER / "server.cc", *sorted(library.glob("*.o"))]
    check_call(["c++", "-std=c++17", *options, "-DMINOR_VERSION=22", "-isystem", "include", *inputs, "-o", executable, "-luv", "-llz4"], cwd=library)
    return mutants
