"""Sends the HTTP request of an operation, and finds the result in the response."""

from __future__ import annotations

import base64
import http.client
import json
import re
import socket
from typing import Any, Callable, NamedTuple
from urllib.parse import urljoin, urlsplit

from .common import Json, single, with_secrets


class Response(NamedTuple):
    status: int
    headers: list[tuple[str, str]]
    body: bytes

    def header(self, name: str) -> str:
        return next((value for known, value in self.headers if known.lower() == name.lower()), "")


def exchange(connection: socket.socket, method: str, target: str, headers: dict[str, str], body: bytes | None) -> Response:
    client = http.client.HTTPConnection(*connection.getpeername())
    client.sock = connection
    try:
        client.request(method, target, body, {name: with_secrets(value).encode() for name, value in headers.items()})
        response = client.getresponse()
        return Response(response.status, response.getheaders(), response.read())
    except http.client.HTTPException as error:
        raise ConnectionError(repr(error)) from error
    finally:
        client.close()


def perform(connect: Callable[..., socket.socket], request: Json, template: Json) -> tuple[str, Response]:
    """Returns the meaning of the response: `ok`, `not_found`, `conflict`, `fail` or `unknown`."""
    path, address = request["path"], list[object]()
    body = None if request["body"] is None else with_secrets(request["body"]).encode()
    for _ in range(6):
        response = exchange(connect(*address), request["method"], with_secrets(path), request["headers"], body)
        for meaning, first, last, pattern in template["responses"]:
            if first <= response.status <= last and re.search(pattern, response.body.decode(errors="replace")):
                return meaning, response
        location = urlsplit(urljoin(path, response.header("location")))
        is_elsewhere = location.hostname and location.path == urlsplit(path).path
        if not (response.status in (307, 308) or (response.status in (301, 302) and (is_elsewhere or request["method"] == "GET"))):
            break
        path = location._replace(scheme="", netloc="").geturl()
        address = [location.hostname, location.port or 80] if location.hostname else address
    return "unknown", response


def as_text(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value)


def parsed(text: str) -> Any:
    try:
        return json.loads(text)
    except ValueError:
        return text


def results(response: Response, place: Json) -> list[str]:
    """Returns the texts that the header, the pointer and the pattern of `place` select."""
    headers = list(dict.fromkeys(value for name, value in response.headers if name.lower() == place.get("header", "").lower()))
    sources = headers if "header" in place else [response.body.decode("utf-8-sig", "replace").strip()]
    # As in a simulation, a pointer into anything but JSON is an error.
    items = [json.loads(it) if "pointer" in place else parsed(it) if it.startswith('"') else it for it in sources if it]
    for token in place.get("pointer", "").split("/")[1:]:
        entries = [entry for it in items if isinstance(it, (dict, list)) for entry in (it.items() if isinstance(it, dict) else enumerate(it))]
        items = [value for key, value in entries if token in ("*", str(key).replace("~", "~0").replace("/", "~1"))]
    texts = list(map(as_text, items))
    if "regex" in place:
        texts = [found[min(1, found.re.groups)] or "" for it in texts for found in re.finditer(place["regex"], it)]
    texts = [it.strip() for it in texts if it.strip() not in ("", "null")]
    return [base64.urlsafe_b64decode(f"{it}==").decode(errors="replace").strip() for it in texts] if place.get("base64") else texts


def result(meaning: str, response: Response, template: Json) -> object:
    """Returns the value of an operation that has not failed, as a client program would."""
    place, returns = template.get("value", {}), template["returns"]
    texts = results(response, place) if meaning == "ok" else []
    if returns == "list":
        return [member for it in texts for member in (parsed(it) if isinstance(parsed(it), list) else re.findall(r"[^\s,]+", it))]
    if returns == "flag":
        if meaning != "ok" or not place:
            return meaning == "ok"
        if (flag := (single(texts) or "false").lower()) not in ("true", "1", "false", "0"):
            raise OSError(f"the result must be true or false, found {flag[:40]!r}")
        return flag in ("true", "1")
    return single(texts)
