"""Inserts switchable mutants into source files, in any language, and names them."""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from tree_sitter import Language, Node, Parser

IGNORE_ERROR, OMIT_SYNC, SKIP_RESET, WEAKEN = OPERATORS = ("ignore-error", "omit-sync", "skip-reset", "weaken-comparison")
# Stands for the mutant's number in the text that a change inserts.
ID = "<ID>"


@dataclass(frozen=True)
class Change:
    """A switch around a node. It only adds text, so that switches can nest and lines keep their numbers."""

    operator: str
    node: Node
    # What the node amounts to while the switch is on.
    mutated: str
    before: str
    after: str
    # Replaces the operator of a binary expression.
    infix: str | None = None


@dataclass(frozen=True)
class Mutant:
    name: str
    operator: str
    file: str
    line: int
    original: str
    mutated: str


@dataclass(frozen=True)
class Rules:
    language: Language
    is_excluded: Callable[[Node], bool]
    changes: Callable[[Node], Iterable[Change]]


def text(node: Node | None) -> str:
    """Returns the source of a node on one line."""
    return " ".join(node.text.decode().split()) if node and node.text else ""


def field(node: Node, name: str) -> Node:
    child = node.child_by_field_name(name)
    assert child, f"{node.type} has no {name}"
    return child


def descendants(node: Node, is_excluded: Callable[[Node], bool] = lambda _: False) -> Iterator[Node]:
    if not is_excluded(node):
        yield node
        for child in node.named_children:
            yield from descendants(child, is_excluded)


def rewrite(root: Path, files: Iterable[Path], rules: Rules) -> list[Mutant]:
    """Rewrites the files in place. A mutant's number is its position in the result."""
    mutants: list[Mutant] = []
    seen: Counter[str] = Counter()
    for path in sorted(files):
        source = path.read_bytes()
        tree = Parser(rules.language).parse(source)
        changes = [change for node in descendants(tree.root_node, rules.is_excluded) for change in rules.changes(node)]
        path.write_bytes(insert(source, changes, len(mutants)))
        for change in changes:
            line = source.count(b"\n", 0, change.node.start_byte) + 1
            name = f"{path.stem.replace('_', '-')}-{line}-{change.operator.split('-')[0]}"
            seen[name] += 1
            name += f"-{seen[name]}" if seen[name] > 1 else ""
            mutants.append(Mutant(name, change.operator, str(path.relative_to(root)), line, text(change.node), change.mutated))
    return mutants


def insert(source: bytes, changes: list[Change], first_id: int) -> bytes:
    """Applies changes, of which the outer ones come first."""
    edits: list[tuple[int, int, int, str]] = []  # The start, the order among those with this start, the end and the text
    for index, change in enumerate(changes):
        node, number = change.node, str(first_id + index)
        edits.append((node.start_byte, index + 1, node.start_byte, change.before.replace(ID, number)))
        edits.append((node.end_byte, -index - 1, node.end_byte, change.after.replace(ID, number)))
        if change.infix:
            operator = field(node, "operator")
            edits.append((operator.start_byte, 0, operator.end_byte, change.infix))
    result, position = bytearray(), 0
    for start, _, end, inserted in sorted(edits):
        result += source[position:start] + inserted.encode()
        position = end
    return bytes(result + source[position:])
