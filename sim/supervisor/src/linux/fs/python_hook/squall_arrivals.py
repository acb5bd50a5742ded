"""Reports a thread's arrivals to the supervisor. `access` releases the GIL, so others run during a hold."""

from __future__ import annotations

from _thread import _local
from posix import access

from squall_functions import HERE, Function

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

# The number of iterations of any loops after which a thread's time slice ends.
SLICE = 1000
SLICE_PATH = (HERE + "slice").encode()

# All that the threads have derived from the supervisor's responses.
caches: list[dict[int, Any]] = []


class Arrivals(_local):
    def __init__(self) -> None:
        # The places that the supervisor still needs from this thread, by the id of their code.
        self.wanted: dict[int, dict[int, bytes]] = {}
        caches.append(self.wanted)


arrivals = Arrivals()


def report(wanted: dict[int, bytes], offset: int) -> None:
    if not access(wanted[offset], 0):
        wanted.pop(offset, None)


def wanted_in(function: Function) -> dict[int, bytes]:
    key = id(function.code)
    if key not in arrivals.wanted:
        function.analyze()
        arrivals.wanted[key] = dict(function.places)
    return arrivals.wanted[key]


def end_slice() -> None:
    access(SLICE_PATH, 0)
