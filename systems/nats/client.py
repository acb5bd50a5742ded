#!/usr/bin/python3
"""A client of the `set` workload for JetStream. The system file creates one stream, so `keys` must be 1."""

import asyncio
import json
import sys
from typing import Any

import nats
from nats.aio.client import Client as Connection
from nats.errors import Error
from nats.js import JetStreamContext
from nats.js.errors import NoStreamResponseError, NotFoundError

Json = dict[str, Any]


async def log(error: Exception) -> None:
    print(repr(error), file=sys.stderr)


async def members(jetstream: JetStreamContext, stream: str) -> list[str]:
    """Fetches every message from the stream's leader."""

    async def fetch(sequence: int) -> bytes | None:
        try:
            return (await jetstream.get_msg(stream, sequence)).data
        except NotFoundError:
            return None

    try:
        state = (await jetstream.stream_info(stream)).state
    except NotFoundError:
        return []
    messages = await asyncio.gather(*map(fetch, range(1, state.last_seq + 1)))
    return [message.decode() for message in messages if message is not None]


class Client:
    def __init__(self) -> None:
        self.connections: dict[str, Connection] = {}
        self.may_have_published = False

    async def connect(self, node: Json) -> JetStreamContext:
        url = f"nats://{node['host']}:{node['port']}"
        if url not in self.connections or not self.connections[url].is_connected:
            # Squall chooses the node, and decides whether to try again.
            self.connections[url] = await nats.connect(
                url, allow_reconnect=False, max_reconnect_attempts=1, reconnect_time_wait=0.1, error_cb=log
            )
        return self.connections[url].jetstream()

    async def send(self, op: Json) -> list[str] | None:
        jetstream, stream = await self.connect(op["node"]), op["key"]
        if op["op"] == "read":
            return await members(jetstream, stream)
        self.may_have_published = True
        await jetstream.publish(stream, op["value"].encode())
        return None

    async def perform(self, op: Json) -> Json:
        self.may_have_published = False
        try:
            return {"outcome": "ok", "value": await asyncio.wait_for(self.send(op), op["timeout_ms"] / 1000)}
        except NoStreamResponseError as error:
            # The stream has no leader, or no longer exists.
            return {"outcome": "fail", "error": str(error)}
        except (Error, OSError) as error:
            if isinstance(error, TimeoutError):
                # After a power loss, the node does not close its connections.
                await self.disconnect()
            return {"outcome": "unknown" if self.may_have_published else "fail", "error": str(error) or "timeout"}

    async def disconnect(self) -> None:
        while self.connections:
            await self.connections.popitem()[1].close()


def main() -> None:
    client = Client()
    with asyncio.Runner() as runner:
        for line in sys.stdin:
            print(json.dumps(runner.run(client.perform(json.loads(line)))), flush=True)
        runner.run(client.disconnect())


if __name__ == "__main__":
    main()
