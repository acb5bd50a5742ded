# yaml-language-server: $schema=../schema.json
format: 1
name: sqlite
about: SQLite behind a small HTTP server.
binary: ./sqlite_server.py
install: { packages: [python3] }
args: ["{param.journal_mode}", "{param.synchronous}"]
params:
  journal_mode: [wal, truncate, delete]
  synchronous: [full, normal]
ports: { client: 8080 }
setup: []
protocol: http
http:
  headers: { Connection: close }
  set:
    read: GET /{key}
    add: PUT /{key}/{value}
