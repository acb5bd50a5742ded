# Each client is a copy of client.py. Edit it to match your service's API.
protocol: json-lines
client:
  binary: ./client.py
  workloads: [register]
  # For a database, adapt `transaction` in client.py. `list-append` then sends several steps at once:
  # workloads: [list-append: [txn]]

# For a plain HTTP service, request templates are faster and need no Python. To use them,
# replace `protocol` and `client` with the following (see docs/reference/workloads.md#http-clients):
#
# protocol: http
# http:
#   register:
#     read: GET /kv/{key}
#     write: PUT /kv/{key}
