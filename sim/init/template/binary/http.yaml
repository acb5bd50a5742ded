# Squall sends these requests. Edit them to match your service (see docs/reference/workloads.md#http-clients).
# For TLS or another protocol, `squall init --client python` writes a program that does.
protocol: http
http:
  register:
    read: GET /kv/{key}
    write: PUT /kv/{key}
