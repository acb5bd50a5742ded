"""Sends two requests together, and looks for the results that no serial order had in the simulation."""

from __future__ import annotations

import base64
import json
import re
import threading
import time
import zlib
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Iterator
from urllib.parse import quote

from .calls import CHANGES, Call
from .common import Json, NotReached, short, with_secrets
from .node import Machine
from .run import Run
from .web import Response, as_text, exchange

ATTEMPTS_MAX = 40
NO_RESPONSE = Response(0, [], b"")


def is_id(key: str) -> bool:
    return bool(re.search(r"\d", key)) and (len(key) >= 8 or not re.search(r"[^\W\d_]", key))


def json_values(path: str, value: object) -> Iterator[tuple[str, str]]:
    if isinstance(value, list) or (isinstance(value, dict) and any(map(is_id, value))):
        yield f"{path}/#", str(len(value))
    if isinstance(value, (list, dict)):
        items = ((key.replace("/", "~"), it) for key, it in value.items()) if isinstance(value, dict) else ((f"[{index}]", it) for index, it in enumerate(value))
        for key, item in items:
            yield from json_values(f"{path}/{key}", item)
    else:
        yield path, as_text(value)


def values(response: Response) -> Iterator[tuple[str, str]]:
    """Yields each value of a response with its path. In a text, the two words before a value are its path."""
    is_compressed = response.body and response.header("content-encoding") in ("gzip", "deflate")
    body = zlib.decompress(response.body, 32 + zlib.MAX_WBITS) if is_compressed else response.body
    try:
        found = list(json_values("", json.loads(body)))
    except ValueError:
        found, context = [], ["", ""]
        for word in re.findall(r"[^\s\"'<>,;()]+", body.decode(errors="replace")):
            is_value = re.search(r"\d", word) or len(word) >= 16
            found.append(("text/" + " ".join(context).strip().replace("/", "~") if is_value else "words", word))
            context = context if is_value else [context[1], word]
    for name, value in reversed(response.headers):
        cookie, _, content = value.split(";")[0].partition("=")
        found.append((f"cookie/{cookie}", content) if name.lower() == "set-cookie" else (f"header/{name.lower()}", value))
    for path, value in found:
        if re.search(r"/[^/]*\d[^/]*$", value):
            yield f"{path}/~last", value.rpartition("/")[2]
        yield path, value


def pattern_of(path: str) -> str:
    return "/".join("*" if is_id(it) else it for it in path.split("/") if not it.startswith("["))


class Race:
    """Each attempt starts with new nodes, and delays another call of the first request."""

    def __init__(self) -> None:
        self.found: str | None = None
        self.variables: dict[str, str] = {}
        self.calls = 0

    def __call__(self, run: Run) -> str | None:
        return self.found

    def attempts(self, run: Run) -> Iterator[int]:
        """Yields the number of the call to delay, or 0 for none. In a control, it yields the request to send first."""

        def numbers() -> Iterator[int]:
            yield from [0, 1] if run.is_control else [run.hint] * bool(run.hint) + [0]
            # A race usually ends at one of the last calls.
            yield from [] if run.is_control else range((self.calls + 1) // 2, 0, -1)[:ATTEMPTS_MAX]

        for index, number in enumerate(numbers()):
            for node in run.nodes.values() if index else []:
                node.kill()
                node.disk.discard()
                node.new_disk()
                node.starts = 0
            yield number
            if self.found:
                run.hint = number
                return

    def send(self, run: Run, step: Json) -> Response:
        def filled(text: str) -> str:
            def value(found: re.Match[str]) -> str:
                return found[0] if found[1] not in names else quote(self.variables[found[1]], safe="") if found[2] else self.variables[found[1]]

            return re.sub(r"\$\{([^}:]+)(:url)?\}", value, with_secrets(text))

        names = run.data["pair"]["variables"]
        try:
            headers = {name: filled(it) for name, it in step["headers"].items()}
            if credentials := re.fullmatch("Basic (.*:.*)", headers.get("authorization", "")):
                headers["authorization"] = f"Basic {base64.b64encode(credentials[1].encode()).decode()}"
            method, target = filled(step["send"]).split(" ", 1)
            body = filled(step["body"]).encode("latin-1" if step["binary"] else "utf-8")
            response = exchange(next(iter(run.clients.values())).connect(step["node"], step["port"], 60), method, target, headers, body or None)
        except (KeyError, OSError) as error:
            run.log(f"{step['send']!r} has no response: {error!r}")
            return NO_RESPONSE
        run.log(f"{method} {target!r}: {response.status} {short(response.body, 200)}")
        return response

    def keep(self, step: Json, response: Response) -> Response:
        found = dict(reversed(list(values(response))))
        if 200 <= response.status < 400 or step["is_safe"]:
            self.variables.update({name: found[path] for name, path in step["keep"].items() if path in found})
        time.sleep(step["wait"])
        return response

    def together(self, run: Run, steps: list[Json], number: int) -> list[Response]:
        """Sends the second request while that call of the first waits."""
        is_held, may_continue = threading.Event(), threading.Event()
        self.calls = 0

        def rule(node: Machine, call: Call) -> None:
            if not may_continue.is_set() and ("send" in call.kinds or (call.kinds & CHANGES and node.name == steps[0]["node"])):
                self.calls += 1
                if self.calls == number:
                    call.hold(may_continue.wait)
                    is_held.set()

        for node in run.nodes.values():
            node.rules.append(partial(rule, node))
        with ThreadPoolExecutor(2) as threads:
            first = threads.submit(self.send, run, steps[0])
            first.add_done_callback(lambda _: is_held.set())
            is_held.wait(60 * bool(number))
            second = threads.submit(self.send, run, steps[1])
            if number:
                second.add_done_callback(lambda _: may_continue.set())
                may_continue.wait(max(0.5, run.data["pair"]["hold"]))
                may_continue.set()
        may_continue.set()
        return [first.result(), second.result()]

    def attempt(self, run: Run, number: int) -> None:
        """Sends the earlier requests, the pair and the later requests."""
        pair, self.variables = run.data["pair"], {}
        steps = pair["requests"]
        for op in run.data["operations"]:
            run.perform(op)
        for step in pair["before"]:
            if not 200 <= (status := self.keep(step, self.send(run, step)).status) < 400 and not step["is_safe"]:
                raise NotReached(f"{step['send']!r} got {status} while it prepared the data")
        time.sleep(pair["age"])
        if run.is_control:
            responses = [self.send(run, steps[it]) for it in (number, 1 - number)][:: 1 - 2 * number]
        else:
            responses = self.together(run, steps, number)
        if responses == [NO_RESPONSE] * 2:
            raise NotReached("neither request of the pair got a response. steps.log has the reasons")
        for index in 1, 0:
            self.keep(steps[index], responses[index])
        time.sleep(1)
        responses += [self.keep(it, self.send(run, it)) for it in pair["after"]]

        def shows(responses: list[Response]) -> bool:
            return all(
                sorted(value for path, value in values(responses[index]) if pattern_of(path) == pattern) == sorted(map(with_secrets, wrong)) if pattern else [str(responses[index].status)] == wrong
                for index, pattern, wrong in pair["signs"]
            )

        if shows(responses) or (steps[0] == steps[1] and shows([responses[1], responses[0], *responses[2:]])):
            sent = [it["send"] for it in steps + pair["after"]]
            self.found = ", ".join(f"{sent[index]!r} " + (f"has {pattern!r} = {short(wrong)}" if pattern else f"gets {wrong[0]}") for index, pattern, wrong in pair["signs"])
