# yaml-language-server: $schema=../schema.json
format: 1
name: sqlite-journal
about: SQLite with a rollback journal, behind a small HTTP server.
binary: ./sqlite_server.py
install: { packages: [python3] }
args: [truncate, full]
ports: { client: 8080 }
protocol: http
http:
  headers: { Connection: close }
  set:
    read: GET /{key}
    add: PUT /{key}/{value}
