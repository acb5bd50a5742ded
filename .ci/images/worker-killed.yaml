format: 1
name: worker-killed
about: The worker is killed after it has committed an order's tickets, and before it marks the order as ready.
system_file: tickets
workloads:
  - commands: { clients: 1, think: 300ms }
duration: 3s
faults:
  # n3 is the worker, and n6 the database. The fifth message is the commit.
  - when: { event: after-send, on: n3, to: [n6], during: service, count: 5 }
    kill: { target: n3, restart_after: 100ms }
