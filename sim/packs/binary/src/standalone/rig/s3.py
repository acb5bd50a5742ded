"""Signs and sends a request to S3."""

from __future__ import annotations

import hmac
import socket
import time
from hashlib import sha256
from html import unescape
from re import findall, fullmatch
from typing import Callable
from urllib.parse import quote
from xml.etree import ElementTree

from . import web
from .common import Json, Malformed, NotSent, short, with_secrets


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


def page(body: bytes) -> tuple[list[tuple[str, str | None]], str]:
    """Returns the name and the size of each object in a listing, and the parameters that request the next page, if there is one."""
    try:
        root = ElementTree.fromstring(body)
    except ElementTree.ParseError as error:
        raise OSError(f"the listing is not XML: {error}") from error
    objects = [(it.findtext("{*}Key") or "", it.findtext("{*}Size")) for it in root.findall("{*}Contents")]
    is_truncated, count = root.findtext("{*}IsTruncated") or "false", root.findtext("{*}KeyCount")
    is_complete = root.tag.endswith("ListBucketResult") and root.find("{*}CommonPrefixes/*") is None
    if not is_complete or is_truncated not in ("true", "false") or int(count or len(objects)) != len(objects):
        raise OSError(f"the listing is invalid: {short(body, 200)}")
    if token := root.findtext("{*}NextContinuationToken"):
        return objects, f"continuation-token={quote(token, safe='')}&list-type=2"
    if is_truncated == "false":
        return objects, ""
    # A server that knows only ListObjects continues after a key.
    if not (marker := root.findtext("{*}NextMarker") or (objects[-1][0] if objects else "")):
        raise OSError("the listing is truncated, but has no key to continue from")
    return objects, f"marker={quote(marker, safe='')}"


def read_set(get: Callable[[str], bytes | None], request: Json) -> list[str]:
    """Lists the members of a set. A final read also fetches them."""
    bucket, _, query = request["path"].partition("?")
    (cursor, _, prefix), cursors, members = query.rpartition("&"), list[str](), list[str]()
    while cursor:
        if cursor in cursors:
            raise OSError("a page of the listing leads to an earlier one")
        cursors.append(cursor)
        objects, cursor = page(get(f"{bucket}?{cursor}&{prefix}") or b"")
        for name, size in objects:
            # The name of a member ends with the length of its padding.
            parts = fullmatch(r"([^/]*/)(.*)~(\d{1,8})", name)
            if not parts or prefix != f"prefix={quote(parts[1], safe='')}":
                raise Malformed(f"the listing has the object {short(name)}")
            member = parts[2] + "x" * int(parts[3])
            body = get(f"{bucket}/{quote(name)}") if request["is_final"] else member.encode()
            if body not in (None, member.encode()) or int(size or len(member)) != len(member):
                raise Malformed(f"the object {short(name)} does not hold its member")
            members += [member] * (body is not None)
    return members


def perform(connect: Callable[..., socket.socket], settings: Json, request: Json) -> object:
    def exchange(method: str, target: str, body: bytes = b"") -> tuple[web.Response, str]:
        connection, target = connect(), with_secrets(target)
        headers = signature(settings["key"], "{}:{}".format(*connection.getpeername()), method, target, body) if settings["key"] else {}
        response = web.exchange(connection, method, target, headers, body if method == "PUT" else None)
        # S3 can send an error with the status 200, which leaves the outcome open.
        if response.status in (200, 201, 204) and b"<Error>" not in response.body:
            return response, ""
        return response, "".join(elements(response, "Code") * (response.status >= 300)) or str(response.status)

    def send(target: str) -> bytes | None:
        """Returns the body of the response, or None if the object is missing."""
        response, code = exchange(request["method"], target, (request["body"] or "").encode())
        if code == "NoSuchBucket":
            exchange("PUT", settings["create"]["path"])
            response, code = exchange(request["method"], target, (request["body"] or "").encode())
        if (code, response.status) == ("NoSuchKey", 404) and request["method"] != "PUT":
            return None
        if code:
            raise (NotSent if code in settings["failures"] else OSError)(f"status {response.status}: {code}")
        return response.body

    if "?" in request["path"]:
        return read_set(send, request)
    body = send(request["path"])
    return None if body is None else body.decode(errors="replace")
