"""Describes each public item by lines, chosen so that a compatible change only adds lines."""

from collections.abc import Iterator

from rustdoc import Item, Json, Workspace, variant

Entry = tuple[str, str]
"""The path of an item, and one line about it."""

HIDDEN = {"other": "#[doc(hidden)]"}
LEAKED = "<internal>"
REQUIRES = "requires "
UNLISTED_TRAITS = {"Freeze", "RefUnwindSafe", "StructuralPartialEq", "TrivialClone", "Unpin", "UnsafeUnpin", "UnwindSafe"}


class Listing:
    """Lists an item under one path, preferably the one in `released`, so that moving it changes nothing."""

    def __init__(self, workspace: Workspace, released: set[Entry]) -> None:
        self.workspace, self.released = workspace, released
        described = {path for path, line in released if not line.startswith("= ")}
        self.names = {
            item: min(paths, key=lambda it: (it not in described, it.split("::")[0] != item.crate, it.count(":"), it))
            for item, paths in workspace.paths.items()
        }
        self.pending = list(self.names)
        # The item being described: its path, and the crate that defines it.
        self.subject = ""
        self.crate = ""

    def entries(self) -> set[Entry]:
        entries = {(path, f"= {target}") for path, target in self.workspace.foreign.items()}
        while self.pending:
            item = self.pending.pop()
            self.subject, self.crate = self.names[item], item.crate
            entries.update((self.subject, line) for line in self.describe(item))
            others = (path for path in self.workspace.paths.get(item, []) if path != self.subject)
            entries.update((path, f"= {self.subject}") for path in others)
        return entries

    def describe(self, item: Item) -> Iterator[str]:
        tag, inner = self.workspace.kind(item)
        match tag:
            case "struct":
                yield f"struct{self.generics(inner['generics'])}"
                yield from self.fields(item, inner["kind"], "")
            case "enum":
                yield f"enum{self.generics(inner['generics'])}"
                variants = self.items(inner["variants"])
                if self.is_exhaustive(item):
                    yield f"only {', '.join(sorted(map(self.own_name, variants)))}"
                for each in variants:
                    yield f"variant {self.own_name(each)}"
                    yield from self.fields(each, self.workspace.kind(each)[1]["kind"], f"{self.own_name(each)}.")
            case "trait":
                yield f"trait{self.generics(inner['generics'])}{self.bounds(inner['bounds'], ': ')}"
                if inner["is_dyn_compatible"]:
                    yield "dyn compatible"
                for member in self.items(inner["items"]):
                    yield from self.offered(member, "")
                    details = self.workspace.kind(member)[1]
                    if not details.get("has_body", details.get("value", details.get("type"))):
                        yield REQUIRES + self.own_name(member)
            case "module" | "macro" | "variant":
                yield tag
            case _:
                yield self.member(item).replace(f" {self.own_name(item)}", "", 1)
        if tag in ("struct", "enum", "trait"):
            for each in self.items(inner.get("impls", inner.get("implementations"))):
                yield from self.implementation(self.workspace.kind(each)[1], tag == "trait")

    def items(self, numbers: list[int | None]) -> list[Item]:
        index = self.workspace.crates[self.crate]["index"]
        return [Item(self.crate, number) for number in numbers if number is not None and str(number) in index]

    def own_name(self, item: Item) -> str:
        return str(self.workspace.get(item)["name"])

    def is_exhaustive(self, item: Item) -> bool:
        return "non_exhaustive" not in self.workspace.get(item)["attrs"]

    def fields(self, owner: Item, kind: Json, prefix: str) -> Iterator[str]:
        contents: Json = variant(kind)[1] or []
        is_named = isinstance(contents, dict)
        fields = self.items(contents["fields"] if is_named else contents)
        has_private = contents["has_stripped_fields"] if is_named else None in contents
        if self.is_exhaustive(owner) and not has_private:
            yield f"only {prefix}{{{', '.join(sorted(map(self.own_name, fields)))}}}"
        for field in fields:
            yield f"field {prefix}{self.own_name(field)}: {self.type(self.workspace.kind(field)[1])}"

    def implementation(self, block: Json, is_listed_by_trait: bool) -> Iterator[str]:
        target = block["for"].get("resolved_path") if isinstance(block["for"], dict) else None
        is_for_own_type = target and self.workspace.resolve(self.crate, target["id"])
        if block["blanket_impl"] or block["is_negative"] or (is_listed_by_trait and is_for_own_type):
            return
        generics, self_type = self.generics(block["generics"]), self.type(block["for"])
        if not block["trait"]:
            context = "" if self_type == "Self" else f" in impl{generics} {self_type}"
            for member in self.items(block["items"]):
                yield from self.offered(member, context)
        elif (name := self.path(block["trait"])) not in UNLISTED_TRAITS:
            types = [self.member(it) for it in self.items(block["items"]) if self.workspace.kind(it)[0] == "assoc_type"]
            line = f"impl{generics} {name}" + ("" if self_type == "Self" else f" for {self_type}")
            # Users cannot name such an implementation.
            if LEAKED not in line:
                yield "; ".join([line, *sorted(types)])

    def offered(self, item: Item, context: str) -> Iterator[str]:
        """Omits a new hidden method. It is internal, but Rust keeps it with its type."""
        line, details = self.member(item) + context, self.workspace.get(item)
        if HIDDEN not in details["attrs"] or details["deprecation"] or not self.released or (self.subject, line) in self.released:
            yield line

    def member(self, item: Item) -> str:
        tag, inner = self.workspace.kind(item)
        name = self.own_name(item)
        match tag:
            case "function":
                qualifiers = "".join(f"{it} " for it in ("async", "unsafe") if inner["header"][f"is_{it}"])
                return f"{qualifiers}fn {name}{self.generics(inner['generics'])}{self.signature(inner['sig'])}"
            case "constant" | "assoc_const" | "static":
                return f"{'static' if tag == 'static' else 'const'} {name}: {self.type(inner['type'])}"
            case "type_alias" | "assoc_type":
                value = f" = {self.type(inner['type'])}" if inner["type"] else ""
                return f"type {name}{self.generics(inner['generics'])}{self.bounds(inner.get('bounds', []), ': ')}{value}"
        raise ValueError(f"{self.subject}: unknown kind of item: {tag}")

    def signature(self, signature: Json) -> str:
        inputs = [("self: " if name == "self" else "") + self.type(it) for name, it in signature["inputs"]]
        return f"({', '.join(inputs)}){self.output(signature['output'])}"

    def output(self, output: Json) -> str:
        return f" -> {self.type(output)}" if output else ""

    def generics(self, generics: Json) -> str:
        parts = []
        for parameter in generics["params"]:
            tag, inner = variant(parameter["kind"])
            if tag != "type":
                parts.append(parameter["name"])
            elif not inner["is_synthetic"]:
                default = f" = {self.type(inner['default'])}" if inner["default"] else ""
                parts.append(parameter["name"] + self.bounds(inner["bounds"], ": ") + default)
        for tag, inner in map(variant, generics["where_predicates"]):
            if tag == "bound_predicate":
                parts.append(f"where {self.type(inner['type'])}{self.bounds(inner['bounds'], ': ')}")
        return f"<{', '.join(parts)}>" if parts else ""

    def bounds(self, bounds: list[Json], prefix: str) -> str:
        parts = [
            ("?" if inner["modifier"] == "maybe" else "") + self.path(inner["trait"]) if tag == "trait_bound" else inner
            for tag, inner in map(variant, bounds)
            if tag != "use"
        ]
        return prefix + " + ".join(sorted(parts)) if parts else ""

    def path(self, path: Json) -> str:
        item = self.workspace.resolve(self.crate, path["id"])
        if item is None:
            return self.workspace.foreign_name(self.crate, path["id"], path["path"]) + self.arguments(path["args"])
        item = self.workspace.renamed(item)
        if item not in self.names:
            if item in self.workspace.internal:
                return LEAKED
            # Users cannot import this type, but they can use its methods.
            self.names[item] = f"{item.crate}::_::{self.own_name(item)}"
            self.pending.append(item)
        name = self.names[item]
        name = "Self" if name == self.subject else name.removeprefix(self.subject.split("::")[0] + "::")
        return name + self.arguments(path["args"])

    def arguments(self, arguments: Json) -> str:
        if not arguments:
            return ""
        tag, inner = variant(arguments)
        if tag == "parenthesized":
            return f"({', '.join(map(self.type, inner['inputs']))}){self.output(inner['output'])}"
        parts = [
            self.type(value) if kind == "type" else value["expr"] if kind == "const" else str(value)
            for kind, value in map(variant, inner["args"])
            if value != "'_"
        ]
        for constraint in inner["constraints"]:
            kind, value = variant(constraint["binding"])
            parts.append(constraint["name"] + (f" = {self.type(value['type'])}" if kind == "equality" else self.bounds(value, ": ")))
        return f"<{', '.join(parts)}>" if parts else ""

    def type(self, value: Json) -> str:
        tag, inner = variant(value)
        match tag:
            case "generic" | "primitive":
                return str(inner)
            case "resolved_path":
                return self.path(inner)
            case "borrowed_ref":
                lifetime = f"{inner['lifetime']} " if inner["lifetime"] else ""
                return f"&{lifetime}{'mut ' if inner['is_mutable'] else ''}{self.type(inner['type'])}"
            case "raw_pointer":
                return f"*{'mut' if inner['is_mutable'] else 'const'} {self.type(inner['type'])}"
            case "tuple":
                return f"({', '.join(map(self.type, inner))})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "impl_trait":
                return self.bounds(inner, "impl ")
            case "dyn_trait":
                traits = sorted(self.path(it["trait"]) for it in inner["traits"])
                return "dyn " + " + ".join(traits + ([inner["lifetime"]] if inner["lifetime"] else []))
            case "function_pointer":
                return "fn" + self.signature(inner["sig"])
            case "qualified_path":
                return f"{self.type(inner['self_type'])}::{inner['name']}{self.arguments(inner['args'])}"
        raise ValueError(f"{self.subject}: unknown kind of type: {tag}")
