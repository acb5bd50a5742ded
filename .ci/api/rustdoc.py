"""Loads rustdoc's JSON, and finds the paths by which users can name each item."""

import gc
import json
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

FORMAT_VERSION = 57
INTERNAL = "internal"

Json = Any


@dataclass(frozen=True)
class Item:
    """An item in the crate that defines it."""

    crate: str
    id: int


def variant(value: Json) -> tuple[str, Json]:
    """Splits a serialized Rust enum into its tag and its contents."""
    if isinstance(value, str):
        return value, None
    ((tag, contents),) = value.items()
    return tag, contents


class Workspace:
    """The documentation of several crates, with references resolved between them."""

    def __init__(self, files: list[Path]) -> None:
        # Collecting garbage among millions of objects that all stay alive would take most of the time.
        gc.disable()
        self.crates: dict[str, Json] = {}
        for file in files:
            crate = json.loads(file.read_text())
            if crate["format_version"] != FORMAT_VERSION:
                sys.exit(
                    f"error: {file} has rustdoc's format {crate['format_version']}, not {FORMAT_VERSION}. "
                    "Use the rust-version of Cargo.toml, or update .ci/api/rustdoc.py."
                )
            self.crates[file.stem] = crate
        self.definitions = {
            (summary["kind"], *summary["path"]): Item(name, int(number))
            for name, crate in self.crates.items()
            for number, summary in crate["paths"].items()
            if summary["crate_id"] == 0 and number in crate["index"]
        }
        self.paths: dict[Item, list[str]] = {}
        self.internal: set[Item] = set()
        self.foreign: dict[str, str] = {}
        for name, crate in self.crates.items():
            self.visit(Item(name, crate["root"]), name)

    def get(self, item: Item) -> Json:
        return self.crates[item.crate]["index"][str(item.id)]

    def kind(self, item: Item) -> tuple[str, Json]:
        return variant(self.get(item)["inner"])

    def resolve(self, crate: str, number: int | None) -> Item | None:
        """Returns the item to which `crate` refers by this number, unless it belongs to a dependency."""
        data = self.crates[crate]
        if number is not None and data["index"].get(str(number), {}).get("crate_id") == 0:
            return Item(crate, number)
        summary = data["paths"].get(str(number))
        return self.definitions.get((summary["kind"], *summary["path"])) if summary else None

    def foreign_name(self, crate: str, number: int | None, written: str) -> str:
        """Names a dependency's item without its modules, which are often private."""
        summary = self.crates[crate]["paths"].get(str(number))
        if not summary:
            return written.split("::")[-1]
        path: list[str] = summary["path"]
        return path[-1] if path[0] in ("std", "core", "alloc") else f"{path[0]}::{path[-1]}"

    def exports(self, module: Item) -> list[tuple[str, Item | str]]:
        """Returns each name in a module with its item, or with the name of a dependency's item."""
        contents = self.kind(module)[1]
        named: list[tuple[str, Item | str]] = []
        globbed = []
        for number in contents.get("items", contents.get("variants")):
            child = Item(module.crate, number)
            tag, inner = self.kind(child)
            if tag == "extern_crate":
                named.append((self.get(child)["name"], inner["name"]))
            elif tag != "use":
                named.append((self.get(child)["name"], self.renamed(child)))
            elif (target := self.resolve(module.crate, inner["id"])) is None:
                name = f"*{inner['name']}" if inner["is_glob"] else inner["name"]
                named.append((name, self.foreign_name(module.crate, inner["id"], inner["source"])))
            elif inner["is_glob"]:
                globbed += self.exports(target)
            else:
                named.append((inner["name"], self.renamed(target)))
        shadowed = {name for name, _ in named}
        return named + [(name, item) for name, item in globbed if name not in shadowed]

    def renamed(self, item: Item) -> Item:
        """Follows `type Old = New`, which is how a type keeps its released name."""
        tag, inner = self.kind(item)
        path = inner["type"].get("resolved_path") if tag == "type_alias" and isinstance(inner["type"], dict) else None
        target = self.resolve(item.crate, path["id"]) if path and not path["args"] else None
        return self.renamed(target) if target else item

    def visit(self, item: Item, path: str) -> None:
        is_internal = path.split("::")[1:2] == [INTERNAL]
        is_inside_itself = any(path.startswith(f"{earlier}::") for earlier in self.paths.get(item, []))
        if is_internal:
            self.internal.add(item)
        else:
            self.paths.setdefault(item, []).append(path)
        # Another crate's module is listed in that crate.
        if self.kind(item)[0] != "module" or path.split("::")[0] != item.crate or is_inside_itself:
            return
        for name, target in self.exports(item):
            if isinstance(target, Item):
                self.visit(target, f"{path}::{name}")
            elif not is_internal:
                self.foreign[f"{path}::{name}"] = target
