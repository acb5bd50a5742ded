"""The connections to PostgreSQL and Redis."""

import contextlib
import os
import queue
from collections.abc import Iterator

import psycopg2
import psycopg2.extensions
import redis

UNAVAILABLE = (OSError, psycopg2.Error, redis.RedisError)

jobs = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=8, socket_connect_timeout=2, decode_responses=True)
idle: queue.SimpleQueue[psycopg2.extensions.connection] = queue.SimpleQueue()


@contextlib.contextmanager
def transaction() -> Iterator[psycopg2.extensions.cursor]:
    """Commits at the end of the block. After an error, the connection does not return to the pool."""
    try:
        connection = idle.get_nowait()
    except queue.Empty:
        connection = psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=3, keepalives_idle=5, keepalives_interval=1, tcp_user_timeout=8000)
    try:
        yield connection.cursor()
        connection.commit()
    except BaseException:
        connection.close()
        raise
    idle.put(connection)
