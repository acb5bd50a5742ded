"""Decides which functions have places, and names those."""

from __future__ import annotations

import os
from types import CodeType, FrameType

from squall_bytecode import Bytecode

HERE = "/opt/squall/python/"
PLUGIN_DIR = "/run/squall-select/"
STANDARD_DIR = os.__file__.rpartition("/")[0] + "/"
OWN, PACKAGE, STANDARD, RUNNER = range(4)
RUNNER_PACKAGES = ("_pytest/", "pytest/", "pytest_", "pluggy/", "xdist/", "execnet/", "coverage/", "pygments/")
RUNNER_MODULES = (
    "importlib", "zipimport", "runpy", "doctest", "unittest/case", "unittest/loader", "unittest/main",
    "unittest/result", "unittest/runner", "unittest/suite",
)
# A hold inside a lock or an event has the same effect as one before or after its call.
PRIMITIVES = {"threading.py", "_weakrefset.py"}


def classify(path: str) -> tuple[int, str]:
    """Returns the origin of a file, and its path in the project or the library."""
    for directory in "/site-packages/", "/dist-packages/":
        if directory in path:
            path = path.rpartition(directory)[2]
            return RUNNER if path.startswith(RUNNER_PACKAGES) else PACKAGE, path
    if path.startswith("<frozen "):
        path = STANDARD_DIR + path[len("<frozen ") : -1] + ".py"
    if path.startswith(STANDARD_DIR):
        path = path[len(STANDARD_DIR) :]
        return RUNNER if path.startswith(RUNNER_MODULES) else STANDARD, path
    if path.startswith((HERE, PLUGIN_DIR)) or path.endswith("/bin/pytest"):
        return RUNNER, path
    return OWN, path[len("/data/") :] if path.startswith("/data/") else path


class Function:
    def __init__(self, frame: FrameType) -> None:
        self.code: CodeType = frame.f_code
        self.origin, self.path = classify(self.code.co_filename)
        # Generated code, such as a dataclass's, belongs to the module for which it was generated.
        file = frame.f_globals.get("__file__")
        if self.path.startswith("<") and isinstance(file, str):
            self.origin = classify(file)[0]
        self.is_ignored = self.origin == RUNNER or (self.origin == STANDARD and self.path in PRIMITIVES)
        # The path that reports each place, and the line of each instruction, by their offsets.
        self.places: dict[int, bytes] = {}
        self.lines: dict[int, int] = {}
        self.loop_heads: set[int] = set()

    def analyze(self) -> None:
        if self.lines:
            return
        bytecode = Bytecode(self.code)
        title = getattr(self.code, "co_qualname", self.code.co_name)
        counts: dict[int, int] = {}
        for offset, access in bytecode.places().items():
            line = bytecode.lines[offset]
            count = counts[line] = counts.get(line, 0) + 1
            name = f"{self.path[-200:]}:{line}" + (f"#{count}" if count > 1 else "")
            fields = [HERE + "place", "own" if self.origin == OWN else "library", access[:100], title[-200:], name]
            self.places[offset] = "\t".join(fields).encode("utf-8", "replace")
        self.loop_heads, self.lines = bytecode.loop_heads, bytecode.lines


# The functions by the ids of their code, whose hashes are slow to compute.
functions: dict[int, Function] = {}


def function_of(frame: FrameType) -> Function:
    key = id(frame.f_code)
    return functions.get(key) or functions.setdefault(key, Function(frame))


def serves_runner(frame: FrameType | None) -> bool:
    """Returns whether this is a call of the standard library by a test runner or an import."""
    while frame and function_of(frame).origin == STANDARD:
        frame = frame.f_back
    # The outermost frame of a thread may be the hook's.
    return bool(frame and frame.f_back and function_of(frame).origin == RUNNER)
