"""Finds the instructions of a function before which CPython can switch threads."""

from __future__ import annotations

import sys
from dis import Instruction, findlinestarts, get_instructions, hasjabs, hasjrel
from types import CodeType

# Since 3.10, CPython only switches at calls and in loops, which makes `self.count += 1` atomic.
SWITCHES_ANYWHERE = sys.version_info < (3, 10) or not getattr(sys, "_is_gil_enabled", lambda: True)()

JUMPS = {*hasjabs, *hasjrel}
# The prefixes of the instructions whose effect no other thread can observe.
PRIVATE = (
    "LOAD_FAST", "STORE_FAST", "LOAD_CONST", "LOAD_SMALL_INT", "POP_TOP", "POP_BLOCK", "PUSH_NULL",
    "NOP", "NOT_TAKEN", "RESUME", "GEN_START",
)
EXITS = ("RETURN_", "YIELD_", "RAISE_", "RERAISE")
ENTERS = {"SETUP_WITH", "BEFORE_WITH"}
READS = {"LOAD_ATTR", "LOAD_METHOD", "LOAD_DEREF", "LOAD_GLOBAL", "LOAD_NAME"}
WRITES = {f"{verb}_{kind}" for verb in ("STORE", "DELETE") for kind in ("ATTR", "DEREF", "GLOBAL", "NAME")}
# The instructions and the methods that change an object.
CHANGES = {"STORE_SUBSCR", "DELETE_SUBSCR", "STORE_SLICE", "LOAD_SPECIAL", *ENTERS}
MUTATORS = {
    "acquire", "add", "append", "appendleft", "clear", "close", "discard", "extend", "insert", "pop",
    "popitem", "popleft", "put", "release", "remove", "set", "setdefault", "update", "write",
}


def is_call(it: Instruction) -> bool:
    return it.opname.startswith("CALL") and "INTRINSIC" not in it.opname


def is_loop(it: Instruction) -> bool:
    return it.opcode in JUMPS and it.argval <= it.offset and "NO_INTERRUPT" not in it.opname


class Bytecode:
    def __init__(self, code: CodeType) -> None:
        self.all = list(get_instructions(code))
        self.loop_heads: set[int] = {it.argval for it in self.all if is_loop(it)}
        # The line of each offset.
        self.lines: dict[int, int] = {}
        starts, line = dict(findlinestarts(code)), code.co_firstlineno
        for it in self.all:
            line = self.lines[it.offset] = starts.get(it.offset) or line

    def places(self) -> dict[int, str]:
        """Returns the offset of each place, with the access that follows it."""
        indexes = sorted(self.switches())
        ends = [*indexes[1:], len(self.all)]
        return {self.all[start].offset: self.access(start, end) for start, end in zip(indexes, ends)}

    def switches(self) -> set[int]:
        """Returns the indexes of the places. A switch is put off while that makes no difference."""
        targets = {it.argval for it in self.all if it.opcode in JUMPS}
        found, is_due, first = set(), sys.version_info < (3, 11), 0
        for index, it in enumerate(self.all):
            name = it.opname
            if it.offset in targets and index > 0 and not SWITCHES_ANYWHERE:
                # The other paths to this instruction need not allow a switch.
                if is_due and not is_call(self.all[index - 1]):
                    found.add(index - 1)
                is_due = False
            if name == "EXTENDED_ARG":
                continue
            if SWITCHES_ANYWHERE:
                starts_line = self.lines[it.offset] != self.lines[self.all[first - 1].offset]
                is_due |= starts_line or name in WRITES or name in CHANGES
            # `with` may have to wait for a lock.
            is_due |= name in ENTERS or (is_loop(it) and name.startswith("JUMP"))
            loads_lock = name in READS and self.all[index + 1].opname in ENTERS
            if is_due and not name.startswith(PRIVATE) and not loads_lock:
                # The caller has a place of its own after the call.
                if not name.startswith(EXITS):
                    found.add(first)
                is_due = False
            is_due |= is_call(it) or name == "RESUME" or name in ENTERS
            first = index + 1
        return found

    def access(self, start: int, end: int) -> str:
        """Returns `w` and the name that these instructions write first, or `r` and one that they read."""
        read = tested = ""
        for it in self.all[max(0, start - (self.all[start].opname in CHANGES)) : end]:
            if it.opname in WRITES:
                return f"w{it.argval}"
            is_method = it.opname == "LOAD_METHOD" or "NULL|self" in it.argrepr
            if read and (it.opname in CHANGES or (is_method and it.argval in MUTATORS)):
                return "w" + read
            if it.opname in READS and not is_method and "NULL" not in it.argrepr:
                read = it.argval
            # A condition is the read on which a race most likely depends.
            if "JUMP" in it.opname and "_IF_" in it.opname:
                tested = tested or read
            if it.opname.startswith(EXITS):
                break
        return read and "r" + (tested or read)
