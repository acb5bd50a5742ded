# yaml-language-server: $schema=../schema.json
# A swarm generates the faults: each seed selects a few kinds and a rate for each. `available` is
# stricter than liveness: no outage may exceed `max_gap`, even while faults are active.
#   squall sweep scenarios/tutorial/05-swarm.yaml --count 100
format: 1
name: 05-swarm
about: Network faults only. Outages are allowed, but must be short.
cluster: { nodes: [3, 5] }
workloads:
  - kv: { clients: 5, keys: 5, think: 10ms..30ms }
duration: 12s
swarm: { pick: 1..2, kinds: [delay, loss, bandwidth, reset-connections] }
liveness: { within: 10s }
available: { max_gap: 11s, during: faults }
