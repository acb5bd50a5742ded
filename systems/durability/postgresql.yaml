# yaml-language-server: $schema=../schema.json
format: 1
name: postgresql-single
about: One PostgreSQL server.
binary: ../postgresql/pg.sh
install: { packages: [postgresql, python3-psycopg2] }
args:
  - postgres
  - --synchronous_commit={param.synchronous_commit}
  - --hba_file=/data/pg_hba.conf
  - --listen_addresses=*
  - --unix_socket_directories=
  - --shared_buffers=16MB
  - --recovery_init_sync_method=syncfs
params:
  synchronous_commit: ["on", "off"]
env: { PGDATA: db, PGHOST: localhost, PGUSER: test, PGDATABASE: postgres }
files: { pg_hba.conf: host all all all trust }
prepare: { run: [../postgresql/pg.sh, initdb, -U, test, -A, trust, --no-sync, --no-locale, --wal-segsize=1] }
setup:
  - run: [../postgresql/pg.sh, psql, -c, "create table if not exists members (key text, value text, primary key (key, value))"]
ports: { client: 5432 }
ready: ready to accept connections
protocol: json-lines
client:
  binary: ./postgresql_client.py
  workloads: [set]
