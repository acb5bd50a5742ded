# yaml-language-server: $schema=../schema.json
format: 1
name: postgresql-single
about: One PostgreSQL server. Debian keeps `postgres` in /usr/lib/postgresql/VERSION/bin, so put that on PATH.
binary: postgres
install: { packages: [postgresql] }
args:
  - --synchronous_commit={param.synchronous_commit}
  - --hba_file=/data/pg_hba.conf
  - --listen_addresses=*
  - --unix_socket_directories=
  - --shared_buffers=16MB
  - --recovery_init_sync_method=syncfs
params:
  synchronous_commit: ["on", "off"]
env: { PGDATA: db }
files: { pg_hba.conf: host all all all trust }
prepare: { run: [initdb, -U, postgres, -A, trust, --no-sync, --no-locale, --wal-segsize=1] }
setup: []
ready: ready to accept connections
protocol: postgresql
