"""The four operators for Rust. runtime/mutant.rs has the switches. The arguments of macros are not parsed, so they stay as they are."""

import re
from collections.abc import Iterator

import tree_sitter_rust
from tree_sitter import Language, Node

import conditions
from rewrite import ID, IGNORE_ERROR, OMIT_SYNC, SKIP_RESET, WEAKEN, Change, Rules, field, text

DIAGNOSTIC = re.compile(r"(trace|debug|info|warn|error|fatal|panic|(debug_)?assert\w*)!")
SYNC_REQUEST = re.compile(r"[\w.]*sync = true")
RESET_METHOD = re.compile(r"(reset|clear)\w*")
ZERO = re.compile(r"0|false|INVALID_\w+")
FRESH_VALUE = re.compile(r"\w+::(default|new)\(.*\)")
METHODS = {"<": "lt", "<=": "le", ">": "gt", ">=": "ge"}


def is_excluded(node: Node) -> bool:
    if node.type == "if_expression":
        return all(DIAGNOSTIC.match(text(it)) for it in conditions.statements(node))
    if node.type == "impl_item" and text(node.child_by_field_name("trait")).endswith(("Display", "Debug")):
        return True
    previous = node.prev_named_sibling
    while previous and previous.type in ("attribute_item", "line_comment"):
        if text(previous) == "#[cfg(test)]":
            return True
        previous = previous.prev_named_sibling
    return False


def constant(operator: str, node: Node, value: str) -> Change:
    return Change(operator, node, value, f"crate::mutant::constant({ID}, {value}, ", ")")


def skip(operator: str, node: Node, differs: str) -> Change:
    return Change(operator, node, "", f"if !crate::mutant::on({ID}, {differs}) {{ ", " }")


def ignore(result: Node) -> Change:
    return Change(IGNORE_ERROR, result, f"{{ _ = {text(result)}; Ok(()) }}", f"crate::mutant::ignore({ID}, ", ")")


def difference(statement: Node) -> str | None:
    """If the statement resets state, returns an expression for whether it changes any."""
    if statement.type == "call_expression" and (method := field(statement, "function")).type == "field_expression":
        name = text(field(method, "field"))
        if name == "clear":
            return f"{{ use crate::mutant::NeverEmpty; !{text(field(method, 'value'))}.is_empty() }}"
        return "true" if RESET_METHOD.fullmatch(name) else None
    if statement.type != "assignment_expression" or field(statement, "left").type == "identifier":
        return None
    left, right = text(field(statement, "left")), text(field(statement, "right"))
    if ZERO.fullmatch(right):
        return f"{left} != {right}"
    if FRESH_VALUE.fullmatch(right):
        return "true"
    return {"None": f"({left}).is_some()", "vec![]": f"!({left}).is_empty()"}.get(right)


def changes(node: Node) -> Iterator[Change]:
    is_statement = node.parent is not None and node.parent.type == "expression_statement"
    if conditions.is_comparison(node):
        yield from (constant(WEAKEN, node, value) for value in conditions.constants(node))
        if method := METHODS.get(conditions.operator(node)):
            mutated = conditions.with_other_boundary(node)
            yield Change(WEAKEN, node, mutated, f"crate::mutant::boundary({ID}, ", ")", f", PartialOrd::{method},")
    elif conditions.is_failed_call(node):
        yield constant(IGNORE_ERROR, node, "false")
    elif node.type == "try_expression" and is_statement:
        yield ignore(node.named_children[0])
    elif node.type == "if_expression" and text(condition := field(node, "condition")).startswith("let Err("):
        result = field(condition, "value")
        if result.type != "identifier":
            yield ignore(result)
        elif not node.child_by_field_name("alternative"):
            # Later code may use the variable, so it must not be moved.
            yield skip(IGNORE_ERROR, node, f"{text(result)}.is_err()")
    elif is_statement and SYNC_REQUEST.fullmatch(text(node)):
        yield skip(OMIT_SYNC, node, f"!{text(field(node, 'left'))}")
    elif is_statement and (differs := difference(node)):
        yield skip(SKIP_RESET, node, differs)


RULES = Rules(Language(tree_sitter_rust.language()), is_excluded, changes)
