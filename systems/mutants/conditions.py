"""The rules for conditions that C and Rust have in common."""

from tree_sitter import Node

from rewrite import descendants, field, text

OTHER_BOUNDARY = {"<": "<=", "<=": "<", ">": ">=", ">=": ">"}
IFS = ("if_statement", "if_expression")
EXITS = ("return_statement", "return_expression", "goto_statement")


def operator(node: Node) -> str:
    return text(field(node, "operator")) if node.type == "binary_expression" else ""


def is_comparison(node: Node) -> bool:
    return operator(node) in (*OTHER_BOUNDARY, "==", "!=")


def with_other_boundary(node: Node) -> str:
    return f"{text(field(node, 'left'))} {OTHER_BOUNDARY[operator(node)]} {text(field(node, 'right'))}"


def user(node: Node) -> Node:
    """Returns the node that uses this expression's value."""
    assert node.parent
    return user(node.parent) if node.parent.type == "parenthesized_expression" else node.parent


def constants(node: Node) -> list[str]:
    """Returns the constants that take this comparison out of its condition."""
    parent = user(node)
    if parent.type in IFS:
        return ["false", "true"]
    return {"&&": ["true"], "||": ["false"]}.get(operator(parent), [])


def is_failed_call(node: Node) -> bool:
    """Matches the condition of `if !call() { ... return }`."""
    if node.type != "unary_expression" or not text(node).startswith("!") or node.named_children[0].type != "call_expression":
        return False
    parent = user(node)
    return parent.type in IFS and any(it.type in EXITS for it in descendants(field(parent, "consequence")))


def statements(branch: Node) -> list[Node]:
    """Returns the statements of all branches of an `if`."""
    if branch.type in IFS:
        parts = [field(branch, "consequence"), branch.child_by_field_name("alternative")]
    elif branch.type in ("compound_statement", "block", "else_clause", "expression_statement"):
        parts = list(branch.named_children)
    else:
        return [] if branch.type.endswith("comment") else [branch]
    return [statement for part in parts if part for statement in statements(part)]
