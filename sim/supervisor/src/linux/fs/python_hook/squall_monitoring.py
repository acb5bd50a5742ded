"""Follows threads with `sys.monitoring`, which CPython has since 3.12."""

from __future__ import annotations

import sys
from sys import _getframe
from types import CodeType, FrameType

from squall_arrivals import SLICE, arrivals, end_slice, report, wanted_in
from squall_functions import function_of, functions, serves_runner

monitoring = vars(sys)["monitoring"]
EVENTS, DISABLE = monitoring.events, monitoring.DISABLE
# This id is not reserved for any kind of tool.
TOOL = 4

# The iterations of all loops, and their number at the last report.
iterations = reported_at = 0
# The code in which a busy thread has disabled places that it no longer reports.
muted: list[CodeType] = []


def instrument(frame: FrameType) -> object:
    function = function_of(frame)
    if not function.is_ignored:
        if serves_runner(frame):
            return None
        function.analyze()
        monitoring.set_local_events(TOOL, function.code, EVENTS.INSTRUCTION)
    return DISABLE


def on_start(_code: CodeType, _offset: int) -> object:
    try:
        return instrument(_getframe(1))
    except RecursionError:
        return None


def unmute() -> None:
    """Brings back the places of a hot loop, before another thread runs."""
    while muted:
        code = muted.pop()
        monitoring.set_local_events(TOOL, code, 0)
        monitoring.set_local_events(TOOL, code, EVENTS.INSTRUCTION)


def on_instruction(code: CodeType, offset: int) -> object:
    global iterations, reported_at
    function = functions[id(code)]
    is_loop = offset in function.loop_heads
    try:
        if is_loop:
            iterations += 1
            if iterations % SLICE == 0:
                unmute()
                end_slice()
        if offset not in function.places:
            return None if is_loop else DISABLE
        if offset in arrivals.wanted.get(id(code), function.places):
            if not serves_runner(_getframe(1)):
                reported_at = iterations
                unmute()
                report(wanted_in(function), offset)
        elif iterations - reported_at > SLICE and not is_loop:
            muted.append(code)
            return DISABLE
    except RecursionError:
        pass
    return None


def follow(body: object) -> object:
    """Follows all threads from now on, and returns the function that a new one must run."""
    if monitoring.get_tool(TOOL) is None:
        monitoring.use_tool_id(TOOL, "squall")
        monitoring.register_callback(TOOL, EVENTS.INSTRUCTION, on_instruction)
        frame: FrameType | None = _getframe(1)
        while frame:
            instrument(frame)
            frame = frame.f_back
        for event in EVENTS.PY_START, EVENTS.PY_RESUME:
            monitoring.register_callback(TOOL, event, on_start)
        monitoring.set_events(TOOL, EVENTS.PY_START | EVENTS.PY_RESUME)
    return body
