#!/usr/bin/env python3
"""Loads a service natively on loopback, restarts it, and checks its data.

The variable BUG selects the bug. The exit code is 3 after a violation, and 0 if no round has one.
Standard error has the number of each round, followed by what the service writes there.
"""

import argparse
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import BinaryIO

CLIENTS = 16
WRITES = 100
ANY_PORT = "127.0.0.1:0"

Request = tuple[str, str, str]
Response = tuple[int, str]


class Violation(Exception):
    """The service returned a wrong result, or crashed."""


def require(condition: bool, message: str) -> None:
    if not condition:
        raise Violation(message)


@contextmanager
def running(directory: str, service: str, *arguments: str) -> Iterator[int]:
    """Runs a service, yields its port, and kills it."""
    command = [str(Path(__file__).resolve().parent / "bin" / service), *arguments]
    with subprocess.Popen(command, cwd=directory, stdout=subprocess.PIPE, text=True) as process:
        try:
            ready = next((line for line in process.stdout or [] if line.startswith("listening on")), None)
            if ready is None:
                sys.exit(f"{service} did not start; run `{' '.join(command)}` to see why")
            yield int(ready.rsplit(":", 1)[1])
        except ConnectionError as error:
            raise Violation(f"the service exited with {process.wait(timeout=10)}") from error
        finally:
            process.kill()


def read_response(stream: BinaryIO) -> Response:
    head = []
    while (line := stream.readline()) != b"\r\n":
        if not line:
            raise ConnectionResetError
        head.append(line.split())
    length = next(int(words[1]) for words in head if words[0] == b"Content-Length:")
    return int(head[0][1]), stream.read(length).decode()


def exchange(port: int, clients: list[list[Request]]) -> list[list[Response]]:
    """Pipelines each client's requests on a connection, which keeps all server threads busy."""
    headers = "Host: localhost\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length:"
    texts = [
        "".join(f"{method} {path} HTTP/1.1\r\n{headers} {len(body)}\r\n\r\n{body}" for method, path, body in requests)
        for requests in clients
    ]
    with ExitStack() as stack:
        connections = [stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=60)) for _ in clients]
        for connection, text in zip(connections, texts):
            connection.sendall(text.encode())
        streams = [stack.enter_context(connection.makefile("rb")) for connection in connections]
        return [[read_response(stream) for _ in requests] for stream, requests in zip(streams, clients)]


def read_set(port: int, path: str) -> list[str]:
    """Reads a key as soon as the service is available."""
    for _ in range(600):
        [[(status, body)]] = exchange(port, [[("GET", path, "")]])
        if status != 503:
            return body.split()
        time.sleep(0.05)
    raise TimeoutError("the service is unavailable")


def values(client: int) -> list[str]:
    return [f"{client:02}-{number:03}" for number in range(WRITES)]


def load_sets(port: int, prefix: str, other: Request) -> list[list[Response]]:
    """Each client adds to its own set, and sends `other` after each addition."""
    read_set(port, "/data/0")
    query = "?op=add" if prefix else ""
    return exchange(port, [
        [request for value in values(client) for request in (("POST", f"/data/{client}{query}", prefix + value), other)]
        for client in range(CLIENTS)
    ])


def check_sets(port: int, results: list[list[Response]]) -> None:
    for client, responses in enumerate(results):
        require(all(status != 200 for status, _ in responses[1::2]), "a request for a missing key succeeded")
        require(all(status != 409 for status, _ in responses[::2]), "an addition got the result of another request")
        acknowledged = {value for value, (status, _) in zip(values(client), responses[::2]) if status == 200}
        if not acknowledged:
            sys.exit(f"no write of client {client} succeeded")
        require(acknowledged <= set(read_set(port, f"/data/{client}")), "an acknowledged write is missing")


def raft(directory: str) -> None:
    command = ("raft", "0", ANY_PORT, ANY_PORT)
    with running(directory, *command) as port:
        results = load_sets(port, "", ("PATCH", "/data/missing", "old new"))
    with running(directory, *command) as port:
        check_sets(port, results)


def sealed(directory: str) -> None:
    with running(directory, "sealed", "views", ANY_PORT) as views:
        with running(directory, "sealed", "replica", ANY_PORT, f"127.0.0.1:{views}") as port:
            check_sets(port, load_sets(port, "value=", ("GET", "/data/missing", "")))


def queue(directory: str) -> None:
    command = ("queue", "127.0.0.1", "0")
    jobs = [values(client) for client in range(CLIENTS)]
    with running(directory, *command) as port:
        exchange(port, [[("POST", "/jobs", job) for job in own] for own in jobs])
    with running(directory, *command) as port:
        results = exchange(port, [[("DELETE", "/jobs", "")] * WRITES] * CLIENTS)
    taken = [body for responses in results for status, body in responses if status == 200]
    require(len(set(taken)) == len(taken), "a job was delivered twice")
    require(set(taken) == {job for own in jobs for job in own}, "a job is missing")


def main() -> None:
    services = {"raft": raft, "queue": queue, "sealed": sealed}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("service", choices=services)
    parser.add_argument("rounds", type=int)
    arguments = parser.parse_args()
    for number in range(1, arguments.rounds + 1):
        print(f"round {number}", file=sys.stderr)
        # Syncs in memory are fast, so threads spend their time in the service's code.
        with tempfile.TemporaryDirectory(dir="/dev/shm") as directory:
            try:
                services[arguments.service](directory)
            except Violation as violation:
                print(f"{violation} in native round {number}")
                sys.exit(3)


if __name__ == "__main__":
    main()
