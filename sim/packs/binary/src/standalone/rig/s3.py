"""Signs and sends a request to S3."""

from __future__ import annotations

import hmac
import socket
import time
from hashlib import sha256
from html import unescape
from re import findall
from typing import Callable
from urllib.parse import quote

from . import web
from .common import Json, NotSent, with_secrets


def signature(key: list[str], host: str, method: str, target: str, body: bytes) -> dict[str, str]:
    """Returns the headers of AWS Signature Version 4."""
    (name, secret, region), now = map(with_secrets, key), time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    headers = {"host": host, "x-amz-content-sha256": sha256(body).hexdigest(), "x-amz-date": now}
    (path, _, query), names, scope = target.partition("?"), ";".join(headers), f"{now[:8]}/{region}/s3/aws4_request"
    canonical = "\n".join([method, path, query, *(f"{it}:{headers[it]}" for it in headers), "", names, sha256(body).hexdigest()])
    digest = f"AWS4{secret}".encode()
    for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{sha256(canonical.encode()).hexdigest()}"]:
        digest = hmac.digest(digest, part.encode(), "sha256")
    return {**headers, "authorization": f"AWS4-HMAC-SHA256 Credential={name}/{scope}, SignedHeaders={names}, Signature={digest.hex()}"}


def elements(response: web.Response, name: str) -> list[str]:
    return [unescape(it) for it in findall(f"<{name}>([^<]+)</{name}>", response.body.decode(errors="replace"))]


def perform(connect: Callable[..., socket.socket], settings: Json, request: Json) -> object:
    def send(method: str, target: str, body: bytes = b"") -> tuple[web.Response, str]:
        connection, target = connect(), with_secrets(target)
        headers = signature(settings["key"], "{}:{}".format(*connection.getpeername()), method, target, body) if settings["key"] else {}
        response = web.exchange(connection, method, target, headers, body if method == "PUT" else None)
        return response, "" if response.status < 300 else "".join(elements(response, "Code")) or str(response.status)

    target, members = request["path"], list[str]()
    while True:
        response, code = send(request["method"], target, (request["body"] or "").encode())
        if code == "NoSuchBucket":
            send("PUT", settings["create"]["path"])
            response, code = send(request["method"], target, (request["body"] or "").encode())
        if code == "NoSuchKey":
            return None
        if code:
            raise (NotSent if code in settings["failures"] else OSError)(f"status {response.status}: {code}")
        if "?" not in target:
            return response.body.decode(errors="replace")
        # The name of a member ends with the length of its padding.
        names = (it.partition("/")[2].rpartition("~") for it in elements(response, "Key"))
        members += [start + "x" * int(padding) for start, _, padding in names]
        if not (tokens := elements(response, "NextContinuationToken")):
            return members
        target = request["path"].replace("?", f"?continuation-token={quote(tokens[0], safe='')}&")
