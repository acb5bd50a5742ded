"""Accepts orders, and queues them in Redis."""

import urllib.request

import redis
from flask import Flask

app = Flask(__name__)
queue = redis.Redis("redis", socket_timeout=2)


@app.post("/orders/<order>")
def place(order: str) -> tuple[str, int]:
    queue.lpush("orders", order)
    return "accepted", 202


@app.get("/backlog")
def backlog() -> str:
    return str(sum(queue.pipeline().llen("orders").llen("taken").execute()))


@app.get("/charges")
def charges() -> bytes:
    return bytes(urllib.request.urlopen("http://payments:8080", timeout=2).read())


app.run("0.0.0.0", 8080)
