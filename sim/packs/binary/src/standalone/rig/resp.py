"""Sends a command to Redis, and follows redirects, sentinels and replicas to the primary."""

from __future__ import annotations

import socket
from io import BufferedRWPair
from typing import Any, Callable

from .common import Json, NotSent, with_secrets


class ErrorReply(OSError):
    """The server has responded with an error."""


def receive(stream: BufferedRWPair) -> Any:
    line = stream.readline()
    if not line.endswith(b"\r\n"):
        raise ConnectionError("the server closed the connection")
    kind, text = line[:1], line[1:-2].decode(errors="replace")
    if kind == b"-":
        raise ErrorReply(text)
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
    return receive(stream)


def optional_call(stream: BufferedRWPair, *words: str) -> Any:
    """Returns None if the server does not know or need the command."""
    try:
        return call(stream, *words)
    except ErrorReply as error:
        if not str(error).startswith("ERR"):
            raise
        return None


def referral(stream: BufferedRWPair, login: list[str], request: Json) -> list[Any]:
    """Logs in, and returns the host and the port of the primary, unless this server may serve the request."""
    if login:
        optional_call(stream, *map(with_secrets, login))
    role = optional_call(stream, "ROLE") or [""]
    if role[0] == "sentinel":
        return list(call(stream, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", role[1][0]))
    if role[0] == "slave" and request["suits_replica"]:
        optional_call(stream, "READONLY")
        return []
    return role[1:3] if role[0] == "slave" else []


def perform(connect: Callable[..., socket.socket], settings: Json, request: Json) -> object:
    address, is_asking = list[object](), False
    for _ in range(6):
        with connect(*address) as connection, connection.makefile("rwb") as stream:
            try:
                if primary := referral(stream, settings["login"], request):
                    address = [primary[0], int(primary[1])]
                    continue
                if is_asking:
                    call(stream, "ASKING")
            except OSError as error:
                raise NotSent(str(error)) from error
            try:
                value = call(stream, *request["command"])
                return value in (1, "OK") if request["returns"] == "flag" else value
            except ErrorReply as error:
                code, *words = str(error).split(" ")
                if code not in ("MOVED", "ASK"):
                    raise (NotSent if code in request["failures"] else OSError)(str(error)) from error
                host, _, port = words[-1].rpartition(":")
                address, is_asking = [host or connection.getpeername()[0], int(port)], code == "ASK"
    raise NotSent("every server referred to another")
