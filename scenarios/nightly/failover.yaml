# The leader is killed, loses power, is paused, cannot send, and cannot receive. With the default
# timeouts of `squall-node`, a new leader must take over quickly each time.
format: 1
name: failover
about: Successive leaders fail in different ways. Writes must resume within seconds.
cluster: { nodes: [3, 5], election_timeout: 1s..2s, eager_elections: true, network: { latency: 100us..500us } }
workloads:
  - register: { clients: 3, keys: 4, think: 20ms }
  - kv: { clients: 1, keys: 3, think: 50ms }
duration: 32s
faults:
  - between: 1s..2s
    kill: { target: leader, restart_after: 4s }
  - between: 8s..9s
    kill: { target: leader, power_loss: true, restart_after: 4s }
  - between: 15s..16s
    pause: { target: leader, for: 4s }
  - between: 22s..23s
    partition: { isolate: leader, direction: from, for: 4s }
  - between: 27s..28s
    partition: { isolate: leader, direction: to, for: 4s }
# The worst case is a leader that cannot receive: its heartbeats prevent an election until its
# connections time out.
available: { max_gap: 6s }
liveness: { within: 15s }
sometimes: [leader-changed, node-restarted]
