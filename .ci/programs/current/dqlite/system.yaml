format: 1
name: dqlite
binary: ./run.sh
args: ["{ip}", "{first.ip}"]
ports: { client: 8080 }
# The nodes join one by one, so faults wait until all are ready.
setup: []
protocol: http
http:
  not_found: [{ body: no rows }]
  unknown: [{ body: "^Error" }]
  register:
    read: GET /kv/{key}
    write: PUT /kv/{key}
