format: 1
name: duckdb
about: A key-value and set server on DuckDB.
binary: ./venv/bin/python
args: ["{system_dir}/server.py"]
guarantees: { recovers_from_disk_errors: false }
ports: { client: 8080 }
setup: []
protocol: http
http:
  register:
    read: GET /kv/{key}
    write: PUT /kv/{key}
    delete: DELETE /kv/{key}
  set:
    read: GET /set/{key}
    add: POST /set/{key}
