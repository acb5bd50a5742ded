#!/usr/bin/python3
"""A client of the `set` workload for one Redis server. Loading a client library would dominate the cost of a run."""

import json
import socket
import sys


def perform(op: dict[str, str]) -> dict[str, object]:
    command = "SADD {key} {value}" if op["op"] == "add" else "SMEMBERS {key}"
    with socket.create_connection(("n1", 6379), timeout=0.2) as server, server.makefile() as replies:
        server.sendall(f"{command.format_map(op)}\r\nQUIT\r\n".encode())
        lines = replies.read().splitlines()
    if lines[-1:] != ["+OK"] or lines[0].startswith("-"):
        return {"outcome": "unknown", "error": " ".join(lines)}
    # Each member follows a line with its length.
    return {"outcome": "ok", "value": lines[2:-1:2]}


def main() -> None:
    for line in sys.stdin:
        try:
            outcome = perform(json.loads(line))
        except ConnectionRefusedError as error:
            outcome = {"outcome": "fail", "error": str(error)}
        except OSError as error:
            outcome = {"outcome": "unknown", "error": str(error)}
        print(json.dumps(outcome), flush=True)


if __name__ == "__main__":
    main()
