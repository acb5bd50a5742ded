#!/bin/sh
# Creates the database on the first boot, and starts PostgreSQL with the given options.
set -e
for dir in /usr/lib/postgresql/*/bin; do PATH=$dir:$PATH; done
if [ ! -d db ]; then
  initdb -D db -U test -A trust --no-sync --no-locale --wal-segsize 1
  echo 'create table members (key text, value text, primary key (key, value))' | postgres --single -F -D db postgres
  echo 'host all all all trust' >>db/pg_hba.conf
  sync
fi
exec postgres -D db "$@"
