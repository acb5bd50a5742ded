"""A pytest plugin that lists the collected tests, or runs only the one in $SQUALL_TEST."""

from __future__ import annotations

import os
from typing import Any

LIST_TESTS = "--list"


def pytest_load_initial_conftests(early_config: Any, args: list[str]) -> None:
    """Keeps the test in this process, and exempts it from a minimum for the suite's coverage."""
    options = early_config.known_args_namespace
    if getattr(options, "numprocesses", None):
        args.append("-n0")
    if hasattr(options, "cov_fail_under"):
        options.cov_fail_under = 0


def pytest_runtestloop(session: Any) -> None:
    """Reduces the tests that the user's own options have selected."""
    wanted = os.environ.pop("SQUALL_TEST")
    if wanted == LIST_TESTS:
        print("".join(f"\n{item.nodeid}: test" for item in session.items), flush=True)
    session.items[:] = [item for item in session.items if item.nodeid == wanted]
