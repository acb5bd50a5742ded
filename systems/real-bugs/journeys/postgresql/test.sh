#!/usr/bin/env bash
# Inserts a row, and reads it back.
set -euo pipefail

sql() {
  PGPASSWORD=only-an-example /usr/lib/postgresql/15/bin/psql -h localhost -U app -qAtc "$1"
}

id=$(sql "create table if not exists notes (id serial primary key, body text); insert into notes (body) values ('hello') returning id")
[ "$(sql "select body from notes where id = $id")" = hello ]
