# yaml-language-server: $schema=../schema.json
# Like 10-election, but without fencing: writes do not verify that the client is still the leader.
# The `mutual-exclusion` checker must detect this.
format: 1
name: 11-unfenced
about: A paused leader resumes its work after another client has taken over.
cluster: { nodes: 3 }
workloads:
  - election: { clients: 4, ttl: 1, fenced: false }
duration: 15s
faults:
  - every: 500ms..1500ms
    pause: { target: { clients: 1 }, for: 1500ms..3s }
liveness: { within: 10s }
expect: { violation: mutual-exclusion, within_seeds: 20 }
