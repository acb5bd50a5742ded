# yaml-language-server: $schema=../schema.json
format: 1
name: postgresql
about: One PostgreSQL server.
binary: ./start-postgresql.sh
install: { packages: [postgresql, python3-psycopg2] }
args:
  - --synchronous_commit=on
  - --listen_addresses=*
  - --unix_socket_directories=
  - --shared_buffers=16MB
  - --recovery_init_sync_method=syncfs
ports: { client: 5432 }
ready: ready to accept connections
protocol: json-lines
client:
  binary: ./postgresql_client.py
  workloads: [set]
