"""The limits on the CPU time of steps."""

import math
from argparse import ArgumentTypeError
from dataclasses import dataclass

from journeys.results import STEPS
from journeys.rows import ROWS

# This exceeds the default budgets of Squall's commands, so that those decide.
DEFAULT_SECONDS = 150.0


@dataclass(frozen=True)
class Cap:
    scope: str
    seconds: float


def scopes(row: str, step: str) -> tuple[str, ...]:
    return ("", row, step, f"{row}.{step}")


def parse(text: str) -> Cap:
    scope, _, number = text.rpartition("=")
    if not any(scope in scopes(row, step) for row in ROWS for step in STEPS):
        raise ArgumentTypeError(f"unknown scope {scope!r}; expected a row ({', '.join(ROWS)}), a step ({', '.join(STEPS)}) or ROW.STEP")
    try:
        seconds = float(number)
    except ValueError:
        seconds = math.nan
    if not 0 < seconds < math.inf:
        raise ArgumentTypeError(f"expected a positive number of seconds, found {number!r}")
    return Cap(scope, seconds)


def of_row(caps: list[Cap], row: str) -> dict[str, float]:
    """Returns the seconds for each step, from the last cap that applies."""
    return {step: next((it.seconds for it in reversed(caps) if it.scope in scopes(row, step)), DEFAULT_SECONDS) for step in STEPS}
