"""Charges each queued order, and retries until that succeeds."""

import functools
import http.client
import os
import time
import urllib.request
import uuid

import redis

queue = redis.Redis("redis", socket_timeout=2, decode_responses=True)


@functools.cache
def idempotency_key(order: str) -> str:
    # The planted bug: a random key does not survive a restart.
    return uuid.uuid4().hex if os.environ["KEYS"] == "random" else order


while True:
    try:
        order = queue.lindex("taken", 0) or queue.brpoplpush("orders", "taken", 1)
        if order:
            urllib.request.urlopen(f"http://payments:8080/{order}/{idempotency_key(order)}", b"", timeout=2).close()
            queue.lrem("taken", 1, order)
    except (OSError, http.client.HTTPException, redis.RedisError) as error:
        print("retrying:", error)
        time.sleep(0.2)
