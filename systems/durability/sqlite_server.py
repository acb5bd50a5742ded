#!/usr/bin/python3
"""Serves sets from SQLite over HTTP. The arguments are `journal_mode` and `synchronous`."""

import socket
import sqlite3
import sys


def open_database(journal_mode: str, synchronous: str) -> sqlite3.Connection:
    db = sqlite3.connect("sets.db", isolation_level=None)
    db.execute(f"pragma synchronous = {synchronous}")
    db.execute(f"pragma journal_mode = {journal_mode}")
    db.execute("pragma wal_autocheckpoint = 20")
    db.execute("create table if not exists members (key, value, padding, primary key (key, value))")
    problems = db.execute("pragma integrity_check").fetchall()
    if problems != [("ok",)]:
        raise sqlite3.DatabaseError(problems)
    return db


def respond(db: sqlite3.Connection, request: str) -> bytes:
    method, path = request.split()[:2]
    arguments = path.split("/")[1:]
    if method == "PUT":
        # The padding makes pages split.
        db.execute("insert into members values (?, ?, randomblob(700))", arguments)
        return b""
    rows = db.execute("select value from members where key = ?", arguments)
    return " ".join(value for (value,) in rows).encode()


def main() -> None:
    db = open_database(*sys.argv[1:])
    listener = socket.create_server(("", 8080))
    while True:
        try:
            with listener.accept()[0] as peer, peer.makefile() as lines:
                request = lines.readline()
                # An empty line completes the request.
                if "\n" in lines:
                    body = respond(db, request)
                    peer.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
        except ConnectionError:
            continue


if __name__ == "__main__":
    main()
