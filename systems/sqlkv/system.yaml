# yaml-language-server: $schema=../schema.json
# Both files in this directory have the same `name`, so a plan runs with either.
format: 1
name: sqlkv
about: The key-value service in sim/examples/sqlkv, on tokio, axum, reqwest and SQLite.
binary: sqlkv
args: ["{ip}:{client_port}", "{peers}"]
ports: { client: 8080 }
peers: { each: "{ip}:{client_port}" }
ready: listening on
# tokio starts a worker thread for each CPU.
cpus: 2
protocol: http
http:
  # 503 means that nothing was written. 504 means that the write may have taken effect.
  fail: [503]
  register:
    read: GET /kv/{key}
    write: PUT /kv/{key}
