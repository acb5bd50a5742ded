"""Runs as a node: `node.py MODULE FIRST` runs the tests of one of CPython's modules, from the one with the index FIRST.

Each line of output that starts with `@@` has a test's index, name, outcome and error as JSON.
"""

import importlib
import json
import os
import resource
import socket
import sys
import unittest
from collections.abc import Iterator
from typing import Any

LOCAL_HOSTS = {"", "0.0.0.0", "::", "localhost", "127.0.0.1", "::1"}


def require_loopback(event: str, args: tuple[Any, ...]) -> None:
    if event in ("socket.connect", "socket.sendto", "socket.sendmsg"):
        sender, address = args
        is_ip = sender.family in (socket.AF_INET, socket.AF_INET6)
        if is_ip and address and address[0] not in LOCAL_HOSTS:
            raise unittest.SkipTest("not on loopback")


def flatten(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        if isinstance(test, unittest.TestSuite):
            yield from flatten(test)
        else:
            yield test


class Reporter(unittest.TestResult):
    def __init__(self, tests: list[unittest.TestCase]) -> None:
        super().__init__()
        self.indexes = {id(test): index for index, test in enumerate(tests)}
        # Some tests replace standard output.
        self.output = os.dup(1)

    def emit(self, test: unittest.TestCase, outcome: str, error: object = "") -> None:
        name = test.id().replace("test.", "", 1).replace(" ", "")
        line = json.dumps([self.indexes.get(id(test)), name, outcome, str(error)[:300]])
        os.write(self.output, f"\n@@{line}\n".encode())

    def startTest(self, test: unittest.TestCase) -> None:
        self.emit(test, "started")

    def addSuccess(self, test: unittest.TestCase) -> None:
        self.emit(test, "passed")

    def addExpectedFailure(self, test: unittest.TestCase, err: Any) -> None:
        self.emit(test, "passed")

    def addUnexpectedSuccess(self, test: unittest.TestCase) -> None:
        self.emit(test, "failed", "passed unexpectedly")

    def addSkip(self, test: unittest.TestCase, reason: str) -> None:
        self.emit(getattr(test, "test_case", test), "skipped", reason)

    def addError(self, test: unittest.TestCase, err: Any) -> None:
        self.emit(test, "failed", f"{err[0].__name__}: {err[1]}")

    addFailure = addError

    def addSubTest(self, test: unittest.TestCase, subtest: unittest.TestCase, err: Any) -> None:
        if err:
            self.addError(test, err)


def main() -> None:
    print("ready")
    # Squall restarts the node at the end of the run.
    if os.path.exists("/run/started"):
        return
    os.mkdir("/run/started")
    # Some tests open as many descriptors as they may.
    resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 2048))
    sys.addaudithook(require_loopback)
    # This turns off every optional resource, including the network.
    vars(importlib.import_module("test.support")).update(use_resources=[], verbose=0)
    module = importlib.import_module(sys.argv[1].replace("test_", "test.test_"))
    tests = list(flatten(unittest.defaultTestLoader.loadTestsFromModule(module)))
    reporter = Reporter(tests)
    unittest.TestSuite(tests[int(sys.argv[2]) :]).run(reporter)
    os.write(reporter.output, b"\nall tests have run\n")
    os._exit(0)


if __name__ == "__main__":
    main()
