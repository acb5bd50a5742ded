#!/usr/bin/python3
"""A client of the `set` workload that finds the Redis primary through Sentinel."""

from __future__ import annotations

import json
import os
import sys
from typing import Any

from redis import Redis, RedisError
from redis.sentinel import MasterNotFoundError, Sentinel


def connect() -> Redis[str]:
    nodes = json.loads(os.environ["SQUALL_NODES"])
    addresses = [(node["host"], node["port"]) for node in nodes if node["role"] == "sentinel"]
    sentinels = Sentinel(addresses, socket_timeout=0.3, decode_responses=True)
    return sentinels.master_for("main")


def perform(primary: Redis[str], op: dict[str, Any]) -> dict[str, Any]:
    try:
        if op["op"] == "add":
            primary.sadd(op["key"], op["value"])
            return {"outcome": "ok"}
        return {"outcome": "ok", "value": sorted(primary.smembers(op["key"]))}
    except MasterNotFoundError as error:
        return {"outcome": "fail", "error": str(error)}
    except RedisError as error:
        return {"outcome": "unknown", "error": str(error)}


def main() -> None:
    primary = connect()
    for line in sys.stdin:
        print(json.dumps(perform(primary, json.loads(line))), flush=True)


if __name__ == "__main__":
    main()
