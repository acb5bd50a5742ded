format: 1
name: requests
about: Each seed sends two of the tests' requests together, or cuts one, and compares that with sending them in turn.
system_file: @NAME@
@CLUSTER@workloads:
  - commands: { clients: 1 }
duration: 10m
# List the endpoints that need not behave as if they ran in turn, as in ["POST /events", "GET /stats"].
requests: { except: [] }
