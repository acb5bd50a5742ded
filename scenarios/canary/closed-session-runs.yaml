# Requests from a closed session are applied instead of rejected. The cluster keeps six sessions, so
# nine clients cause some to be closed.
format: 1
name: closed-session-runs
about: Clients lose their responses in partitions, and retry after their session was closed.
bugs: [closed-session-runs]
cluster: { nodes: 3 }
workloads:
  - session: { clients: 9, keys: 3, think: 5ms..20ms }
  - watch: { clients: 1 }
duration: 10s
faults:
  - every: 300ms..900ms
    partition: { isolate: one, links: clients, direction: from, for: 200ms..700ms }
liveness: { within: 10s }
expect: { violation: sessions, within_seeds: 100 }
