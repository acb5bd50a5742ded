"""The results of a build, and the JSON file that stores them."""

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

from runs import RunError

FORMAT = 1
STEPS = ("verdict", "bug", "cause", "keep", "fixed")
PARTS = ("init", "calibration", "search", "rechecked runs", "failing runs", "causes", "keep", "verify", "unattributed")


@dataclass
class Step:
    """`status` is `reached`, `capped`, `failed`, `error` or `skipped`. `cpu_s` counts from the start of the journey."""

    status: str
    cpu_s: float
    note: str

    @property
    def is_reached(self) -> bool:
        return self.status == "reached"


@dataclass
class Result:
    """One journey. `inputs` is a hash of the row's installed files."""

    steps: dict[str, Step]
    parts: dict[str, float]
    runs: int
    caps: dict[str, float]
    inputs: str
    processor: str


@dataclass
class Build:
    """The journeys of the executable with the hash `squall`."""

    squall: str
    rows: dict[str, Result] = field(default_factory=dict)

    def save(self, path: Path) -> None:
        partial = path.with_suffix(".partial")
        partial.write_text(json.dumps({"format": FORMAT} | asdict(self), indent=2) + "\n")
        partial.replace(path)


def load(path: Path) -> Build:
    try:
        keys = json.loads(path.read_text())
        if keys["format"] != FORMAT:
            raise RunError(f"{path} has format {keys['format']}, but this version reads format {FORMAT}")
        rows = {name: Result(**row | {"steps": {it: Step(**row["steps"][it]) for it in STEPS}}) for name, row in keys["rows"].items()}
        return Build(keys["squall"], rows)
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise RunError(f"{path} is not a result of this benchmark ({type(error).__name__}: {error})") from error
