"""The key-value calls of etcd's API, over just enough of HTTP/2 and Protocol Buffers."""

from __future__ import annotations

import socket
import struct

from .common import Json

DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
WINDOW, FRAME_MAX = 65535, 16384


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number: int, value: int | str | bytes) -> bytes:
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    data = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | 2) + varint(len(data)) + data


def fields(message: bytes, wanted: int) -> list[bytes]:
    """Returns the values of one field. That of a number is its decimal form."""
    found, position = [], 0

    def number() -> int:
        nonlocal position
        position += 1
        byte = message[position - 1]
        return byte if byte < 128 else byte & 127 | number() << 7

    while position < len(message):
        tag, value = number(), number()
        length = value if tag & 7 == 2 else 0
        found += [message[position : position + length] if tag & 7 == 2 else b"%d" % value] * (tag >> 3 == wanted)
        position += length
    return found


def call(connection: socket.socket, method: str, message: bytes) -> bytes:
    """Returns the response of a unary call. Only a success has one."""

    def send(kind: int, flags: int, stream: int, payload: bytes) -> None:
        connection.sendall(len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload)

    headers = {":method": "POST", ":scheme": "http", ":path": f"/etcdserverpb.KV/{method}", ":authority": "node", "content-type": "application/grpc", "te": "trailers"}
    connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
    send(SETTINGS, 0, 0, struct.pack(">HI", 4, 1 << 30))  # The initial window
    send(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30))
    send(HEADERS, 4, 1, b"".join(b"\0%c%s%c%s" % (len(name), name.encode(), len(value), value.encode()) for name, value in headers.items()))
    unsent, windows, response = struct.pack(">BI", 0, len(message)) + message, [WINDOW, WINDOW], b""
    with connection.makefile("rb") as reader:
        while True:
            while size := min(len(unsent), FRAME_MAX, *windows):
                send(DATA, size == len(unsent), 1, unsent[:size])
                unsent, windows = unsent[size:], [it - size for it in windows]
            if len(head := reader.read(9)) < 9:
                raise ConnectionError("the connection was closed")
            kind, flags, stream = struct.unpack(">BBI", head[3:])
            payload = reader.read(int.from_bytes(head[:3], "big"))
            if kind in (SETTINGS, PING) and not flags & 1:
                send(kind, 1, 0, payload if kind == PING else b"")
                sizes = [size for name, size in struct.iter_unpack(">HI", payload) if name == 4] if kind == SETTINGS else []
                windows[1] = max(0, windows[1] + sum(it - WINDOW for it in sizes))
            elif kind == WINDOW_UPDATE:
                windows[stream] += int.from_bytes(payload, "big")
            elif kind == DATA:
                response += payload
            if kind in (RESET, GO_AWAY) or (kind == HEADERS and flags & 1):
                if not response or len(response) != 5 + int.from_bytes(response[1:5], "big"):
                    raise ConnectionError("the call failed")
                return response[5:]


def perform(connection: socket.socket, op: Json) -> object:
    """Performs an operation on a register. `dump` returns every key with its revision and its value."""
    key = field(1, op["key"])
    put = key + field(2, op.get("value", ""))
    if op["op"] == "read":
        return next((b"".join(fields(it, 5)).decode() for it in fields(call(connection, "Range", key), 2)), None)
    if op["op"] == "dump":
        entries = fields(call(connection, "Range", field(1, "\0") + field(2, "\0")), 2)
        return {fields(it, 1)[0].decode(): (b"revision %s: %s" % (fields(it, 3)[0], b"".join(fields(it, 5)))).decode() for it in entries}
    if op["op"] == "cas":
        # Without an expected value, the key's version must be 0.
        condition = field(4, 0) if op["expected"] is None else field(2, 3) + field(7, op["expected"])
        return fields(call(connection, "Txn", field(1, field(3, op["key"]) + condition) + field(2, field(2, put))), 2) == [b"1"]
    call(connection, *(("Put", put) if op["op"] == "write" else ("DeleteRange", key)))
    return None
