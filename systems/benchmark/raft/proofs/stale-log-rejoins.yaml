format: 1
name: stale-log-rejoins
about: A deposed leader restarts with stale entries that lie beyond the first batch it receives.
cluster: { nodes: 3 }
clients: { sticky: each }
workloads:
  - set: { clients: 6, keys: 2, think: 80ms }
duration: 4s
faults:
  - at: 1500ms
    as: old
    partition: { isolate: leader, for: 300ms }
  - at: 1750ms
    kill: { target: { as: old }, restart_after: 1500ms }
  - at: 2400ms
    restart: { target: leader }
