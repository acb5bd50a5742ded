"""A pytest plugin that waits after the collection until Squall selects a test, or requests their list.

A simulation is cloned during that wait, so everything after it is paid for in each run.
"""

from __future__ import annotations

import _thread
import atexit
import gc
import os
import random
import sys
import traceback
from typing import Any

LIST_TESTS = "--list"
# `access` on this file waits for the selection.
SELECTION = "/opt/squall/python/selection"
HAS_CHECKS = bool(os.environ.pop("SQUALL_HAS_CHECKS", ""))

# The collected tests by name. Freeing them would make a clone copy much of its memory.
tests: dict[str, list[Any]] = {}


def random_key() -> tuple[int, ...]:
    """Returns the part of the state of `random` that only a seed, or several hundred draws, can change."""
    return random.getstate()[1][:-1]


# The first draw after a seed changes that part too.
random.random()
UNSEEDED = random_key()


def pytest_load_initial_conftests(early_config: Any, args: list[str]) -> None:
    """Keeps the test in this process, and exempts it from a minimum for the suite's coverage."""
    options = early_config.known_args_namespace
    if getattr(options, "numprocesses", None):
        args.append("-n0")
    if hasattr(options, "cov_fail_under"):
        options.cov_fail_under = 0


def await_selection() -> str:
    # The first call loads the code that reports places. The second is for threads that already run.
    reset_places = getattr(_thread.start_new_thread, "reset_places", lambda: None)
    reset_places()
    # This puts off the next full collection, which would write to every object.
    gc.collect()
    os.access(SELECTION, os.F_OK)
    reset_places()
    # Otherwise every clone would draw the same numbers.
    if random_key() == UNSEEDED:
        random.seed()
    with open(SELECTION, "rb", buffering=0) as file:
        return file.read().decode()


def pytest_runtestloop(session: Any) -> None:
    """Reduces the tests that the user's own options have selected."""
    for item in session.items:
        tests.setdefault(item.nodeid, []).append(item)
    session.items.clear()
    # Any other caller of pytest may exit with a code of its own.
    callers = [frame.f_code.co_name for frame, _ in traceback.walk_stack(sys._getframe())]
    session.config.pluginmanager.register(Shortcuts(any(it.endswith("console_main") for it in callers)))
    wanted = await_selection()
    if wanted == LIST_TESTS:
        print("".join(f"\n{name}: test" for name in tests), flush=True)
    session.items.extend(tests.get(wanted, []))


class Shortcuts:
    """Shortens the end of a session. As the newest plugin, it is called first."""

    def __init__(self, decides_exit: bool) -> None:
        self.decides_exit = decides_exit

    def pytest_sessionfinish(self, session: Any) -> None:
        # pytest's last collections only have to find the test's own garbage.
        gc.collect(1)
        gc.freeze()
        if hasattr(session.config, "cache"):
            session.config.cache.set = lambda key, value: None
        if self.decides_exit:
            atexit.register(exit_early, session)


def exit_early(session: Any) -> None:
    """Skips freeing all modules after a pass. Python has already joined the threads."""
    # An uncaught exception sets `last_value`. A check may need the files that are still open.
    if session.exitstatus == 0 and not hasattr(sys, "last_value") and not HAS_CHECKS:
        atexit.unregister(exit_early)
        atexit._run_exitfuncs()
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(0)
