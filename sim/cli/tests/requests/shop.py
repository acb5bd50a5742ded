"""A service on PostgreSQL or Redis, and its test. Usage: shop.py migrate | serve | test HOST STYLE

Each style of a transfer writes in another way, and all can be half done. A cancellation refunds an
order, which only the styles `twice` and `unwatched` can do twice.
"""

import json
import sys
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from importlib import import_module
from typing import Any

UPDATE = "update wallets set coins = coins + {amount} where id = {wallet}"
TRANSFERS = {
    "function": "select pay({wallet}, {amount})",
    "transaction": f"begin; {UPDATE}; commit",
    "setting": f"set local lock_timeout = 900; {UPDATE}",
    "block": f"do $$ begin {UPDATE}; end $$",
    "with": f"with paid as ({UPDATE} returning id) select count(*) from paid",
    "prepared": f"prepare step as {UPDATE}; execute step",
    "pipeline": UPDATE,
}
SCHEMA = """
create table wallets (id, coins) as values (1, 50), (2, 50);
create table orders (id serial);
create table refunds (id int);
create function pay(int, int) returns void language sql as 'update wallets set coins = coins + $2 where id = $1';
"""


def postgres() -> Any:
    return import_module("psycopg").connect(autocommit=True)


def transfer(style: str) -> None:
    for wallet, amount in [(1, -5), (2, 5)]:
        statement = TRANSFERS[style].format(wallet=wallet, amount=amount)
        with postgres() as db:
            if style == "pipeline":
                with db.pipeline():
                    db.execute("select 1")
                    db.execute(statement)
            else:
                db.execute(statement)


def cancel_in_postgres(style: str, order: str) -> int:
    with postgres() as db:
        if not db.execute("select from orders where id = %s", [order]).rowcount:
            return 404
        db.execute("begin; savepoint refund")
        db.execute("insert into refunds values (%s)", [order])
        is_first = db.execute("delete from orders where id = %s", [order]).rowcount
        undo = {"rollback": "rollback", "savepoint": "rollback to refund; commit", "twice": "commit"}
        db.execute("commit" if is_first else undo[style])
        return 200


def cancel_in_redis(style: str, order: str) -> int:
    redis = import_module("redis")
    db = redis.Redis("db")
    with db.pipeline() as transaction:
        if style == "watched":
            transaction.watch(order)
        if not db.exists(order):
            return 404
        transaction.multi()
        try:
            transaction.delete(order).incr("refunds").execute()
        except redis.WatchError:
            return 503 if db.exists(order) else 200
        return 200


def respond(method: str, style: str, order: str = "") -> tuple[int, object]:
    is_in_redis = style.endswith("watched")
    if method == "DELETE":
        return (cancel_in_redis if is_in_redis else cancel_in_postgres)(style, order), {}
    if style in TRANSFERS and method == "POST":
        transfer(style)
        return 200, {}
    if is_in_redis:
        db = import_module("redis").Redis("db")
        if method == "GET":
            return 200, {"refunds": int(db.get("refunds") or 0)}
        db.set(number := db.incr("orders"), "open")
        return 200, {"id": number}
    with postgres() as db:
        if method == "GET":
            return 200, {"coins": db.execute("select sum(coins) from wallets").fetchone()[0]}
        return 200, {"id": db.execute("insert into orders default values returning id").fetchone()[0]}


class Handler(BaseHTTPRequestHandler):
    def serve(self) -> None:
        status, body = respond(self.command, *self.path.split("/")[2:])
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    do_GET = do_POST = do_DELETE = serve


def test(host: str, style: str) -> None:
    def send(method: str, path: str) -> Any:
        return json.load(urllib.request.urlopen(urllib.request.Request(f"http://{host}:8080{path}", method=method)))

    if style in TRANSFERS:
        send("POST", f"/transfers/{style}")
    else:
        send("DELETE", f"/orders/{style}/{send('POST', f'/orders/{style}')['id']}")
    send("GET", f"/totals/{style}")


if sys.argv[1] == "migrate":
    postgres().execute(SCHEMA)
elif sys.argv[1] == "serve":
    ThreadingHTTPServer(("0.0.0.0", 8080), Handler).serve_forever()
else:
    test(*sys.argv[2:])
