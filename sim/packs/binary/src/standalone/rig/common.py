"""Helpers for commands, waits and secrets."""

from __future__ import annotations

import os
import re
import subprocess
import time
from base64 import b64encode
from pathlib import Path
from typing import Any, Callable
from urllib.parse import quote

# A tmpfs that exists only in the mount namespace of one run.
WORK = Path("/run/rig")
Json = dict[str, Any]
# The current address of each node that has changed it, by its first one. Each run has a process of its own.
ADDRESSES: dict[str, str] = {}


class NotReached(Exception):
    """The run cannot continue, so it shows nothing."""


class NotSent(OSError):
    """The request certainly had no effect."""


class Malformed(OSError):
    """The server has reported success with a result that the request cannot have."""


def single(values: list[str]) -> str | None:
    """Returns the only value of a result, if it has one."""
    if len(values) > 1:
        raise Malformed(f"expected one value, found {short(values)}")
    return values[0] if values else None


def call(*words: object) -> str:
    """Runs a tool without a shell, and returns its output."""
    result = subprocess.run([str(it) for it in words], stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    if result.returncode:
        raise NotReached(f"`{words[0]}` failed: {result.stderr.strip()}")
    return result.stdout


def until(test: Callable[[], object], seconds: float, step: float = 0.005) -> bool:
    """Returns whether `test` became true in time."""
    deadline = time.monotonic() + seconds
    while True:
        began = time.thread_time()
        if test():
            return True
        if time.monotonic() > deadline:
            return False
        # A costly test, such as a search in a long log, must not starve the nodes.
        time.sleep(max(step, 4 * (time.thread_time() - began)))


def with_secrets(text: str) -> str:
    """Replaces each `<secret:NAME>` by the variable RIG_NAME, or else by a dummy value. An encoding may follow the name."""

    def encoded(marker: re.Match[str]) -> str:
        value = os.environ.get(f"RIG_{marker[1]}", f"Dummy-1-{marker[1]}")
        return {None: value, "url": quote(value, safe=""), "base64": b64encode(value.encode()).decode()}[marker[2]]

    return re.sub(r"<secret:(\w+)(?::(url|base64))?>", encoded, text)


def with_addresses(text: str) -> str:
    """Replaces the first address of each node by its current one."""
    return re.sub(r"(?<![\d.])10\.0\.0\.\d+", lambda it: ADDRESSES.get(it[0], it[0]), text)


def short(value: object, limit: int = 40) -> str:
    """Returns a value in a form that is safe to print."""
    text = repr(value)
    return text if len(text) <= limit else f"{text[:limit]}..."
