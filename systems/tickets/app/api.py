"""Accepts orders for tickets, and queues them for the worker."""

import http.server
import json
import time
import uuid

from services import UNAVAILABLE, jobs, transaction


def place(quantity: int) -> tuple[int, object]:
    order = str(uuid.uuid4())
    with transaction() as db:
        db.execute("insert into orders values(%s, %s)", (order, quantity))
    jobs.lpush("orders", order)
    return 202, {"id": order}


def wait_for(order: str) -> tuple[int, object]:
    """Responds once the worker has issued the tickets."""
    deadline = time.monotonic() + 10
    while time.monotonic() < deadline:
        with transaction() as db:
            db.execute("select ready, array(select seat from tickets where order_id = id order by seat) from orders where id = %s", (order,))
            row = db.fetchone()
        if row is None:
            return 404, {"error": "no such order"}
        ready, seats = row
        if ready:
            return 200, {"seats": seats}
        jobs.blpop(f"ready:{order}", 2)
    return 503, {"error": "the order is still being processed"}


class Handler(http.server.BaseHTTPRequestHandler):
    wbufsize = -1

    def route(self) -> tuple[int, object]:
        match self.command, self.path.split("/")[1:]:
            case "POST", ["orders"]:
                return place(int(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["quantity"]))
            case "GET", ["orders", order]:
                return wait_for(str(uuid.UUID(order)))
        return 404, {"error": "no such path"}

    def respond(self) -> None:
        try:
            status, value = self.route()
        except UNAVAILABLE as error:
            status, value = 503, {"error": str(error)}
        except (KeyError, TypeError, ValueError) as error:
            status, value = 400, {"error": str(error)}
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = respond


http.server.ThreadingHTTPServer(("0.0.0.0", 8000), Handler).serve_forever(poll_interval=60)
