"""Runs the statements of an operation, over just enough of PostgreSQL's and MySQL's protocols."""

from __future__ import annotations

import hmac
import re
import socket
import struct
from base64 import b64decode, b64encode
from hashlib import md5, pbkdf2_hmac, sha1, sha256
from typing import Callable
from urllib.parse import unquote

from .common import Json, Malformed, NotSent, short, single, with_secrets

# The columns of each row, where a null is None, and the number of rows that the statement has returned or matched.
Rows = tuple[list[list["bytes | None"]], int]

# The contents that each kind of column can have. An item ends with a comma.
COLUMNS = {"integer": rb"-?\d+", "item": rb"[^,]*,", "items": rb"(?s)(.*,)?"}


class ServerError(OSError):
    def __init__(self, code: str, message: bytes) -> None:
        super().__init__(f"{message.decode(errors='replace')} ({code})")
        self.code = code


def xor(first: bytes, second: bytes) -> bytes:
    return bytes(a ^ b for a, b in zip(first, second))


def values_in(result: Rows, statement: Json) -> list[str]:
    """Returns all values in `result`, which must have the shape that `statement` describes."""
    (rows, count), columns = result, statement["columns"]
    if count < statement["least"] or (statement["most"] is not None and count > statement["most"]) or (columns and count != len(rows)):
        raise Malformed(f"found {count} row(s) for {short(statement['sql'], 80)}")
    values = list[str]()
    for row in rows:
        cells = [cell for column, cell in zip(columns, row) if cell is not None and re.fullmatch(COLUMNS[column], cell)]
        if not len(cells) == len(row) == len(columns):
            raise Malformed(f"found the invalid row {short(row)}")
        values += [unquote(it) for cell in cells if cell for it in cell.removesuffix(b",").split(b",")]
    return values


class Session:
    def __init__(self, connection: socket.socket, settings: Json) -> None:
        self.connection, self.settings, self.is_committing = connection, settings, False
        self.user, self.password, self.database = (with_secrets(settings[it]).encode() for it in ("user", "password", "database"))

    def read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (part := self.connection.recv(size - len(data))):
                raise ConnectionError("the server closed the connection")
            data += part
        return data

    def log_in(self) -> None:
        raise NotImplementedError

    def query(self, statement: str) -> Rows:
        raise NotImplementedError

    def run(self, request: Json) -> object:
        values = list[str]()
        for statement in request["begin"]:
            self.query(statement)
        self.is_committing = not request["begin"]
        for statement in request["body"]:
            result = self.query(statement["sql"])
            values += values_in(result, statement)
            if request["returns"] == "flag" and not result[1]:
                return False
        self.is_committing = True
        if request["begin"]:
            self.query("commit")
        return {"flag": True, "list": values}[request["returns"]] if request["returns"] != "text" else single(values)

    def perform(self, request: Json) -> object:
        try:
            self.log_in()
            if not request["suits_replica"] and self.query(self.settings["read_only"])[0] not in ([[b"off"]], [[b"OFF"]], [[b"0"]]):
                raise OSError("the server is read-only")
            try:
                return self.run(request)
            except ServerError as error:
                if error.code not in self.settings["missing"]:
                    raise
            if request["suits_replica"]:
                return None
            self.is_committing = False
            for statement in ["rollback", *request["create"]]:
                self.query(statement)
            return self.run(request)
        except Malformed:
            raise
        except OSError as error:
            has_failed = isinstance(error, ServerError) and error.code.startswith(tuple(self.settings["failures"]))
            raise (OSError if self.is_committing and not has_failed else NotSent)(str(error)) from error
        finally:
            self.connection.close()


class Postgresql(Session):
    def send(self, kind: bytes, body: bytes) -> None:
        self.connection.sendall(kind + struct.pack("!I", len(body) + 4) + body)

    def until_ready(self) -> tuple[list[list[bytes | None]], list[bytes]]:
        """Returns the rows, and the tag of each message that completed a statement."""
        rows: list[list[bytes | None]] = []
        tags, error = list[bytes](), None
        while True:
            kind, size = struct.unpack("!cI", self.read(5))
            body = self.read(size - 4)
            if kind == b"R":
                self.authenticate(int.from_bytes(body[:4], "big"), body[4:])
            elif kind == b"D":
                rows.append([])
                body = body[2:]
                while body:
                    size = struct.unpack("!i", body[:4])[0]
                    rows[-1].append(None if size < 0 else body[4 : 4 + size])
                    body = body[4 + max(0, size) :]
            elif kind == b"C":
                tags.append(body[:-1])
            elif kind == b"E":
                fields = {it[:1]: it[1:] for it in body.split(b"\0")}
                error = ServerError(fields[b"C"].decode(), fields[b"M"])
                if fields.get(b"V") != b"ERROR":
                    raise OSError(str(error))
            elif kind == b"Z":
                if error:
                    raise error
                return rows, tags

    def authenticate(self, method: int, data: bytes) -> None:
        first = b"n=,r=reproduce"
        if method == 3:
            self.send(b"p", self.password + b"\0")
        elif method == 5:
            self.send(b"p", b"md5%s\0" % md5(md5(self.password + self.user).hexdigest().encode() + data).hexdigest().encode())
        elif method == 10:
            self.send(b"p", b"SCRAM-SHA-256\0" + struct.pack("!I", len(first) + 3) + b"n,," + first)
        elif method == 11:
            fields = {it[:1]: it[2:] for it in data.split(b",")}
            key = hmac.digest(pbkdf2_hmac("sha256", self.password, b64decode(fields[b"s"]), int(fields[b"i"])), b"Client Key", "sha256")
            last = b"c=biws,r=" + fields[b"r"]
            signature = hmac.digest(sha256(key).digest(), b",".join([first, data, last]), "sha256")
            self.send(b"p", last + b",p=" + b64encode(xor(key, signature)))

    def log_in(self) -> None:
        self.send(b"", b"\0\3\0\0user\0%s\0database\0%s\0\0" % (self.user, self.database))
        self.until_ready()

    def query(self, statement: str) -> Rows:
        self.send(b"Q", with_secrets(statement).encode() + b"\0")
        (rows, tags), verb = self.until_ready(), statement.partition(" ")[0]
        count = tags[0].rpartition(b" ")[2] if tags else b""
        if len(tags) != 1 or (verb, count) == ("commit", b"ROLLBACK") or (verb in ("insert", "update", "delete") and not count.isdigit()):
            raise OSError(f"the server completed `{verb}` with the tags {short(tags)}")
        return rows, int(count) if count.isdigit() else len(rows)


def split_number(data: bytes) -> tuple[int, bytes]:
    """Returns the length-encoded integer at the start of `data`, and the rest. A null counts as 0."""
    size = {0xFB: 0, 0xFC: 2, 0xFD: 3, 0xFE: 8}.get(data[0])
    return (data[0], data[1:]) if size is None else (int.from_bytes(data[1 : 1 + size], "little"), data[1 + size :])


class Mysql(Session):
    # Version 4.1 of the protocol, with plugins and transactions. An update counts the rows that it matches.
    FLAGS = 0x8A203
    number = 0

    def send(self, packet: bytes) -> None:
        self.connection.sendall(struct.pack("<I", len(packet) | self.number % 256 << 24) + packet)

    def receive(self) -> bytes:
        header = self.read(4)
        packet, self.number = self.read(int.from_bytes(header[:3], "little")), header[3] + 1
        if packet[:1] == b"\xff":
            raise ServerError(str(int.from_bytes(packet[1:3], "little")), packet[9:] if packet[3:4] == b"#" else packet[3:])
        return packet

    def scramble(self, plugin: bytes, nonce: bytes) -> bytes:
        if self.password and plugin != b"mysql_native_password":
            raise OSError(f"this script cannot send a password with {plugin!r}")
        hashed = sha1(self.password).digest()
        return xor(hashed, sha1(nonce[:20] + sha1(hashed).digest()).digest()) if self.password else b""

    def log_in(self) -> None:
        greeting, plugin = self.receive().partition(b"\0")[2], b"mysql_native_password"
        proof = self.scramble(plugin, greeting[4:12] + greeting[31:43])
        self.send(struct.pack("<IIB23x", self.FLAGS, 1 << 24, 45) + b"%s\0%c%s%s\0" % (self.user, len(proof), proof, plugin))
        while (packet := self.receive())[0]:
            if packet[0] == 0xFE:
                plugin, _, nonce = packet[1:].partition(b"\0")
                self.send(self.scramble(plugin, nonce))
        self.query("set autocommit = 1")

    def query(self, statement: str) -> Rows:
        rows: list[list[bytes | None]] = []
        self.number = ends = 0
        self.send(b"\3" + with_secrets(statement).encode())
        if not (packet := self.receive())[0]:
            return [], split_number(packet[1:])[0]
        # A short packet ends the definitions of the columns, and another one the rows.
        while ends < 2:
            packet = self.receive()
            if packet[0] == 0xFE and len(packet) < 9:
                ends += 1
            elif ends:
                rows.append([])
                while packet:
                    is_null, (size, packet) = packet[0] == 0xFB, split_number(packet)
                    rows[-1].append(None if is_null else packet[:size])
                    packet = packet[size:]
        return rows, len(rows)


def on_postgresql(connect: Callable[..., socket.socket], settings: Json, request: Json) -> object:
    return Postgresql(connect(), settings).perform(request)


def on_mysql(connect: Callable[..., socket.socket], settings: Json, request: Json) -> object:
    return Mysql(connect(), settings).perform(request)
