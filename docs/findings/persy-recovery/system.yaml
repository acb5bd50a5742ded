format: 1
name: persy
about: A key-value and set server on persy.
binary: ./server
args: ["{ip}:8080"]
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
