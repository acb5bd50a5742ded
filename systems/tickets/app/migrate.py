"""Creates the tables."""

from services import transaction

with transaction() as db:
    db.execute("create table if not exists orders(id uuid primary key, quantity int not null, ready bool not null default false)")
    db.execute("create table if not exists tickets(seat serial primary key, order_id uuid not null references orders)")
print("the schema is up to date")
