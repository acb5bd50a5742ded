"""Issues the tickets and the receipt of each order. The queue can lose orders, so the worker also looks for them in the database."""

import json
import os
import time

from services import UNAVAILABLE, jobs, transaction


def issue_tickets(order: str) -> list[int]:
    with transaction() as db:
        db.execute("select quantity from orders where id = %s and not ready for update", (order,))
        if pending := db.fetchone():
            db.execute("insert into tickets(order_id) select %s from generate_series(1, %s)", (order, pending[0]))
        db.execute("select seat from tickets where order_id = %s order by seat", (order,))
        return [seat for (seat,) in db]


def write_receipt(order: str, seats: list[int]) -> None:
    directory = os.environ["RECEIPTS"]
    with open(f"{directory}/.next", "w") as file:
        json.dump({"order": order, "seats": seats}, file)
        file.flush()
        os.fsync(file)
    os.rename(file.name, f"{directory}/{order}.json")
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def process(order: str) -> None:
    seats = issue_tickets(order)
    print(f"order {order} has seats {seats}")
    write_receipt(order, seats)
    with transaction() as db:
        db.execute("update orders set ready = true where id = %s", (order,))
    jobs.pipeline().lpush(f"ready:{order}", 1).expire(f"ready:{order}", 60).execute()


def unfinished() -> list[str]:
    with transaction() as db:
        db.execute("select id from orders where not ready")
        return [order for (order,) in db]


while True:
    try:
        for missed in unfinished():
            process(missed)
        while taken := jobs.brpop("orders", 5):
            process(taken[1])
    except UNAVAILABLE as error:
        print("retrying:", error)
        time.sleep(1)
