#!/usr/bin/python3
"""Creates a stream with three replicas. Usage: create_stream.py HOST STREAM"""

import asyncio
import sys

import nats


async def create(host: str, stream: str) -> None:
    async with await nats.connect(host) as connection:
        await connection.jetstream().add_stream(name=stream, subjects=[stream], num_replicas=3)


if __name__ == "__main__":
    asyncio.run(create(*sys.argv[1:]))
