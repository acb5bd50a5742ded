# Cancelling a watch also stops the events of the stream's other watches on the same key or range.
format: 1
name: cancel-silences-same-key
about: Clients create several watches on one stream, and cancel some of them.
bugs: [cancel-silences-same-key]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 2, think: 10ms }
  - watch: { clients: 6, duration: 300ms..1s, requests: all }
duration: 5s
expect: { violation: watch, within_seeds: 100 }
