# A snapshot transfer stalls and is cancelled, and the follower treats the partial snapshot as
# complete.
format: 1
name: snapshot-cut-short
about: A restarted member receives a large snapshot over a slow link, and is paused meanwhile.
cluster: { nodes: 3, snapshot_every: 50 }
workloads:
  - register: { clients: 2, keys: 100, think: 60ms, value_size: 16KiB, mix: { put: 1 } }
duration: 9s
faults:
  - { at: 1s, as: far, kill: { target: { follower: 1 }, restart_after: 3s } }
  - { at: 3500ms, load: { idle: { for: 5s } } }
  - { at: 3900ms, bandwidth: { target: { as: far }, limit: 128KiB/s, for: 5s } }
  - { at: 5s, pause: { target: { as: far }, for: 1950ms } }
liveness: { within: 15s }
bugs: [snapshot-cut-short]
expect: { violation: no-panic, within_seeds: 100 }
