"""Follows threads with a trace function, in CPython 3.8 to 3.11.

`sys.settrace` copies a frame's variables before each event, and writes them back afterwards. That
keeps objects alive, and undoes what other threads assign during a hold. The C API does neither, but
needs a C function that takes an object and a frame. `PyObject_DelItem` is one.
"""

from __future__ import annotations

from posix import access
from sys import getprofile, gettrace, modules
from types import FrameType

from squall_arrivals import SLICE, caches, end_slice, report, wanted_in
from squall_functions import HERE, function_of, serves_runner

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

# The objects that represent the threads which have started, and not ended.
running: set[object] = set()
# The functions that install each kind of tracer, and their callback. It is empty without `ctypes`.
c_api: dict[str, Any] = {}


def load_c_api() -> None:
    try:
        # `ctypes` itself takes much longer to import.
        ffi = __import__("_ctypes")
    except ImportError:
        return
    pointer = type("Pointer", (ffi._SimpleCData,), {"_type_": "P"})
    flags = ffi.FUNCFLAG_CDECL | ffi.FUNCFLAG_PYTHONAPI
    setter = type("Setter", (ffi.CFuncPtr,), {"_flags_": flags, "_argtypes_": (pointer, pointer), "_restype_": None})
    program = ffi.dlopen(None)
    c_api["trace"] = setter(ffi.dlsym(program, "PyEval_SetTrace"))
    c_api["profile"] = setter(ffi.dlsym(program, "PyEval_SetProfile"))
    c_api["callback"] = ffi.dlsym(program, "PyObject_DelItem")


class Tracer:
    """Receives the starts of lines, and from there each instruction up to the last wanted place."""

    kind = "trace"

    def __init__(self) -> None:
        # The offsets of those instructions and of the loops, by the id of their code.
        self.watched: dict[int, tuple[set[int], set[int]]] = {}
        caches.append(self.watched)
        self.iterations = 0

    def install(self) -> None:
        c_api[self.kind](c_api["callback"], id(self))

    def remove(self, frame: FrameType | None) -> None:
        c_api[self.kind](None, None)
        while frame:
            frame.f_trace_lines, frame.f_trace_opcodes = True, False
            frame = frame.f_back

    def __call__(self, *_: object) -> None:
        """Takes over again after `sys.settrace(sys.gettrace())`."""
        self.install()

    def __delitem__(self, frame: FrameType) -> None:
        is_stepping = frame.f_trace_opcodes
        if not is_stepping and not frame.f_trace_lines:
            return
        try:
            if not running:
                self.remove(frame)
                return
            offsets, loops = self.watched.get(id(frame.f_code)) or self.watch(frame)
            if not offsets and not loops:
                frame.f_trace_lines = frame.f_trace_opcodes = False
                return
            offset = frame.f_lasti
            if offset in loops:
                self.iterations += 1
                if self.iterations % SLICE == 0:
                    end_slice()
            if (offset in offsets) != is_stepping:
                frame.f_trace_lines, frame.f_trace_opcodes = is_stepping, not is_stepping
            elif is_stepping:
                self.step(frame, offset)
        except RecursionError:
            pass

    def step(self, frame: FrameType, offset: int) -> None:
        wanted = wanted_in(function_of(frame))
        if offset in wanted and not serves_runner(frame):
            report(wanted, offset)
            if offset not in wanted:
                self.watch(frame)

    def watch(self, frame: FrameType) -> tuple[set[int], set[int]]:
        function = function_of(frame)
        found: tuple[set[int], set[int]] = set(), set()
        if not function.is_ignored:
            if serves_runner(frame):
                return found
            wanted, watched_line = wanted_in(function), None
            for offset, line in reversed(function.lines.items()):
                watched_line = line if offset in wanted or line == watched_line else None
                if watched_line is not None:
                    found[0].add(offset)
            found[1].update(function.loop_heads)
        self.watched[id(function.code)] = found
        return found


class Profiler(Tracer):
    """Serves a thread that another tool traces. It receives calls and returns, and reports the next place."""

    kind = "profile"

    def __delitem__(self, frame: FrameType) -> None:
        try:
            function = function_of(frame)
            if function.is_ignored or not running or serves_runner(frame):
                return
            self.iterations += 1
            if self.iterations % SLICE == 0:
                end_slice()
            wanted = wanted_in(function)
            offset = next((it for it in function.places if it > frame.f_lasti), -1)
            if offset in wanted:
                report(wanted, offset)
        except RecursionError:
            pass


def follow_this_thread() -> None:
    if gettrace() is None and getattr(modules.get("threading"), "_trace_hook", None) is None:
        Tracer().install()
    elif getprofile() is None and not isinstance(gettrace(), Tracer):
        Profiler().install()


def follow(body: Any) -> object:
    """Follows this thread until a new one ends, and returns the function which that must run."""
    if not c_api:
        return body
    token = object()
    running.add(token)
    follow_this_thread()

    def run(*args: object, **options: object) -> None:
        follow_this_thread()
        try:
            body(*args, **options)
        finally:
            running.discard(token)

    return run if callable(body) else body


load_c_api()
if not c_api or gettrace():
    # Without the trace function, the supervisor must interrupt loops itself.
    access(HERE + "no-slices", 0)
