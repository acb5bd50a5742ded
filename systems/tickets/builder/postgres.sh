#!/usr/bin/env bash
# Gives the volume to the user `postgres`, creates the database if the volume is empty, and runs the server as that user.
set -euo pipefail
[ "$1" = postgres ] || exec "$@"

if ((EUID == 0)); then
  install -d -o postgres -g postgres -m 3775 /var/run/postgresql
  [ "$(stat -c %U "$PGDATA")" = postgres ] || chown -R postgres:postgres "$PGDATA"
  exec gosu postgres "$0" "$@"
fi

if [ ! -e "$PGDATA/PG_VERSION" ]; then
  read -ra options <<<"${POSTGRES_INITDB_ARGS:-}"
  initdb --username "$POSTGRES_USER" --pwfile <(echo "$POSTGRES_PASSWORD") --auth-local trust --auth-host scram-sha-256 "${options[@]}"
  echo "host all all all scram-sha-256" >>"$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
  sync "$PGDATA"/*.conf
  # This server listens only on its Unix socket, so clients never see it without the database.
  pg_ctl start --options "${*:2} --listen_addresses="
  createdb --username "$POSTGRES_USER" --strategy file_copy "$POSTGRES_DB"
  pg_ctl stop
fi
exec "$@"
