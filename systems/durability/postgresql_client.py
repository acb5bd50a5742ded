#!/usr/bin/python3
"""A client of the `set` workload for a single PostgreSQL server."""

import functools
import json
import sys
from typing import Any

import psycopg2


@functools.cache
def connect() -> psycopg2.extensions.cursor:
    # The keepalive detects a server that has lost power.
    db = psycopg2.connect("host=n1 user=test dbname=postgres sslmode=disable gssencmode=disable keepalives_idle=1")
    db.autocommit = True
    return db.cursor()


def perform(op: dict[str, Any]) -> dict[str, Any]:
    try:
        cursor = connect()
    except psycopg2.OperationalError as error:
        return {"outcome": "fail", "error": str(error)}
    try:
        if op["op"] == "add":
            cursor.execute("insert into members values (%(key)s, %(value)s)", op)
            return {"outcome": "ok"}
        cursor.execute("select value from members where key = %(key)s", op)
        return {"outcome": "ok", "value": [value for (value,) in cursor]}
    except psycopg2.Error as error:
        connect.cache_clear()
        return {"outcome": "unknown", "error": str(error)}


if __name__ == "__main__":
    for line in sys.stdin:
        print(json.dumps(perform(json.loads(line))), flush=True)
