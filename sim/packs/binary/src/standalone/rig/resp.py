"""Sends a command to Redis, and follows redirects, sentinels and replicas to the primary."""

from __future__ import annotations

import socket
from io import BufferedRWPair
from typing import Any, Callable

from .common import Json, Malformed, NotSent, short, with_secrets


# The test for each shape of a reply.
SHAPES: dict[str, Callable[[object], bool]] = {
    "ok": lambda it: it == "OK",
    "ok-or-nil": lambda it: it in ("OK", None),
    "nil": lambda it: it is None,
    "zero-or-one": lambda it: it in (0, 1),
    "integer": lambda it: isinstance(it, int),
    "text-or-nil": lambda it: it is None or isinstance(it, str),
    "array": lambda it: isinstance(it, list) and all(isinstance(item, (str, int, list)) for item in it),
}


class ErrorReply(OSError):
    """The server has responded with an error."""


def receive(stream: BufferedRWPair) -> Any:
    line = stream.readline()
    if not line.endswith(b"\r\n"):
        raise ConnectionError("the server closed the connection")
    kind, text = line[:1], line[1:-2].decode(errors="replace")
    if kind == b"-":
        return ErrorReply(text)
    if kind == b"+":
        return text
    number = int(text)
    if kind == b":" or number < 0:
        return number if kind == b":" else None
    if kind == b"*":
        return [receive(stream) for _ in range(number)]
    if len(data := stream.read(number + 2)) < number + 2:
        raise ConnectionError("the server closed the connection")
    return data[:-2].decode(errors="replace")


def call(stream: BufferedRWPair, *words: str) -> Any:
    parts = [it.encode() for it in words]
    stream.write(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(it), it) for it in parts))
    stream.flush()
    # An error inside an array shows nothing about the command's effect.
    if isinstance(reply := receive(stream), ErrorReply):
        raise reply
    return reply


def optional_call(stream: BufferedRWPair, *words: str) -> Any:
    """Returns None if the server does not know or need the command."""
    try:
        return call(stream, *words)
    except ErrorReply as error:
        if not str(error).startswith("ERR"):
            raise
        return None


def choose_primary(watched: list[str], named: str | None) -> str:
    """The order of a sentinel's list is arbitrary, so it never decides."""
    names = [it for it in watched if named is None or it == with_secrets(named)]
    if len(names) != 1:
        raise OSError(f"the sentinel watches {sorted(watched)}, and the primary is {named or 'not named'}")
    return names[0]


def referral(stream: BufferedRWPair, settings: Json, request: Json) -> list[Any]:
    """Logs in, and returns the host and the port of the primary, unless this server may serve the request."""
    if settings["login"]:
        optional_call(stream, *map(with_secrets, settings["login"]))
    role = optional_call(stream, "ROLE") or ["master"]
    if role[0] in ("master", "active-replica"):
        return []
    if role[0] in ("slave", "replica") and request["suits_replica"]:
        optional_call(stream, "READONLY")
        return []
    address = role[1:3] if role[0] in ("slave", "replica") else None
    if role[0] == "sentinel":
        address = call(stream, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", choose_primary(role[1], settings["primary"]))
    if not isinstance(address, list) or len(address) != 2:
        raise OSError(f"the reply {short(role)} leads to no primary")
    return address


def perform(connect: Callable[..., socket.socket], settings: Json, request: Json) -> object:
    address, is_asking = list[object](), False
    for _ in range(6):
        with connect(*address) as connection, connection.makefile("rwb") as stream:
            try:
                if primary := referral(stream, settings, request):
                    address = [primary[0], int(primary[1])]
                    continue
                if is_asking:
                    call(stream, "ASKING")
            except OSError as error:
                raise NotSent(str(error)) from error
            try:
                value = call(stream, *request["command"])
                if not SHAPES[request["shape"]](value):
                    raise Malformed(f"{request['command'][0]} returned {short(value)}")
                return value in (1, "OK") if request["returns"] == "flag" else value
            except ErrorReply as error:
                code, *words = str(error).split(" ")
                if code not in ("MOVED", "ASK"):
                    raise (NotSent if code in request["failures"] else OSError)(str(error)) from error
                host, _, port = words[-1].rpartition(":")
                address, is_asking = [host or connection.getpeername()[0], int(port)], code == "ASK"
    raise NotSent("every server referred to another")
