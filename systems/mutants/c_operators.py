"""The four operators for C. runtime/mutant.h has the switches."""

import re
from collections.abc import Iterator

import tree_sitter_c
from tree_sitter import Language, Node

import conditions
from rewrite import ID, IGNORE_ERROR, OMIT_SYNC, SKIP_RESET, WEAKEN, Change, Rules, descendants, field, text

DIAGNOSTIC = re.compile(r"assert|_?[sS]tatic_assert|tracef|infof|Trace\w*|Infof")
STATUS = r"(\w+(->|\.))*(rv\d?|rc|status)"
FAILED = re.compile(rf"{STATUS}( != 0| < 0| == -1)?")
SUCCEEDED = re.compile(rf"{STATUS} == 0")
SYNC_CALL = re.compile(r"\w*(fsync|fdatasync|syncdir)", re.IGNORECASE)
SYNC_FLAG = re.compile(r"(UV_FS_)?(O|RWF)_D?SYNC")
RESET_CALL = re.compile(r"\w*(reset|clear)\w*", re.IGNORECASE)
ZEROS = ("0", "false", "NULL", r"'\0'")


def callee(node: Node) -> str:
    return text(field(node, "function")) if node.type == "call_expression" else ""


def is_diagnostic(node: Node) -> bool:
    return bool(DIAGNOSTIC.fullmatch(callee(node)))


def is_excluded(node: Node) -> bool:
    if node.type == "if_statement":
        return all(map(is_diagnostic, conditions.statements(node)))
    parent = node.parent
    if parent and parent.type in ("preproc_if", "preproc_elif") and node == field(parent, "condition"):
        return True
    return is_diagnostic(node)


def constant(operator: str, node: Node, value: str) -> Change:
    return Change(operator, node, value, f"mutant_constant({ID}, {value}, ", ")")


def difference(statement: Node) -> str | None:
    """If the statement resets state, returns an expression for whether it changes any."""
    if RESET_CALL.fullmatch(callee(statement)):
        return "true"
    if callee(statement) == "memset":
        target, value, length = map(text, field(statement, "arguments").named_children)
        return f"mutant_any_set({target}, {length})" if value in ZEROS else None
    if statement.type != "assignment_expression" or text(field(statement, "operator")) != "=":
        return None
    left = field(statement, "left")
    has_effects = any(it.type in ("update_expression", "call_expression") for it in descendants(left))
    if left.type == "identifier" or has_effects or text(field(statement, "right")) not in ZEROS:
        return None
    return f"({text(left)}) != 0"


def changes(node: Node) -> Iterator[Change]:
    if conditions.is_comparison(node):
        if FAILED.fullmatch(text(node)):
            yield constant(IGNORE_ERROR, node, "false")
        elif SUCCEEDED.fullmatch(text(node)):
            yield constant(IGNORE_ERROR, node, "true")
        else:
            yield from (constant(WEAKEN, node, value) for value in conditions.constants(node))
            if (operator := conditions.operator(node)) in conditions.OTHER_BOUNDARY:
                yield Change(WEAKEN, node, conditions.with_other_boundary(node), f"MUTANT_BOUNDARY({ID}, ", ")", f", {operator},")
    elif conditions.is_failed_call(node) or (FAILED.fullmatch(text(node)) and conditions.user(node).type == "if_statement"):
        yield constant(IGNORE_ERROR, node, "false")
    elif SYNC_CALL.fullmatch(callee(node)) or (node.type == "identifier" and SYNC_FLAG.fullmatch(text(node))):
        yield Change(OMIT_SYNC, node, "0", f"(MUTANT({ID}, true) ? 0 : ", ")")
    elif node.parent and node.parent.type == "expression_statement" and (differs := difference(node)):
        yield Change(SKIP_RESET, node, "", f"(MUTANT({ID}, {differs}) ? (void)0 : (void)(", "))")


RULES = Rules(Language(tree_sitter_c.language()), is_excluded, changes)
