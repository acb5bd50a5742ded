"""The systems of the benchmark: how a user starts with each, which bug counts, and how it is fixed."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import catalog
from catalog import Signature
from runs import RunError

# A change to the project in a directory.
Edit = Callable[[Path], object]
REGRESSION = Path("scenarios/regressions/journey.yaml")


@dataclass(frozen=True)
class Bug:
    signature: Signature
    fix: Edit


@dataclass(frozen=True)
class Row:
    """A system. `init` is a whole command of Squall, and `run` and `sweep` are the arguments of those commands."""

    init: str
    bug: Bug | None
    after_init: Edit | None = None
    run: str = ""
    sweep: str = "scenarios/swarm.yaml"


def substitute(files: str, pattern: str, replacement: str) -> Edit:
    def edit(project: Path) -> None:
        total = 0
        for path in project.glob(files):
            text, count = re.subn(pattern, replacement, path.read_text(), flags=re.MULTILINE)
            path.write_text(text)
            total += count
        if not total:
            raise RunError(f"{files} does not contain {pattern!r}; update rows.py")

    return edit


def upgrade(program: str) -> Edit:
    return lambda project: (project / f"{program}.fixed").replace(project / program)


def signature(fingerprint: str, *text: str) -> Signature:
    return Signature(fingerprint, list(text), [], None)


def etcd_progress() -> Signature:
    """A watch that ends soon after the early notification misses its events, which two other bugs of this version also cause."""
    bugs = catalog.read_system(catalog.ROOT / "etcd/bugs.yaml", Path()).bugs
    others = [text for bug in bugs if bug.name in ("txn-divergence", "compaction-drops-delete") for text in bug.signature.text]
    return Signature("^watch/(event-after-progress|missed-event)", [], others, None)


ROWS = {
    "built-in": Row(
        init="examples",
        run="scenarios/smoke/first.yaml --bug keep-conflicting-suffix",
        sweep="scenarios/nightly/swarm-kv.yaml --bug keep-conflicting-suffix",
        bug=Bug(signature("^raft/"), substitute(str(REGRESSION), r"^bugs:.*\n", "")),
    ),
    "tutorial": Row(
        init="init --binary /usr/bin/python3 --port 8080 -- store.py",
        bug=Bug(
            signature("^(linearizable|durable)/", r"rename new\.tmp to .* lost"),
            substitute("store.py", r"^( +)os\.replace\(.*", r'\g<0>\n\1sync(".")'),
        ),
    ),
    "leveldb": Row(
        init="init --binary ./server --port 8080 --nodes 1",
        bug=Bug(signature("^(linearizable|durable)/", r"IO error: db/\d+\.log: "), upgrade("server")),
    ),
    "etcd": Row(
        init="init --binary ./etcd --nodes 3",
        bug=Bug(etcd_progress(), upgrade("etcd")),
    ),
    "postgresql": Row(init="init --compose compose.yaml --test 'bash test.sh'", bug=None),
    "shop": Row(
        init="init --binary /usr/bin/node --port 3000 --test 'URL=http://localhost:3000 /usr/bin/pytest -x tests' -- server.js",
        # Released builds write the number of nodes, which the roles of the system file determine.
        after_init=substitute("scenarios/*.yaml", r"^(cluster: \{ )(nodes: 1, )?", r"\1"),
        sweep="",
        bug=Bug(
            signature("^no-panic/(failed-command|half-done)", r"test_order_is_charged_once[\s\S]*assert [23] == 1\b|has charges 2\b"),
            substitute("server.js", r"bug\('double-charge'\) \? randomUUID\(\) : ", ""),
        ),
    ),
}
