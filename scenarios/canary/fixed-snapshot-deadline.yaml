# The snapshot needs longer than its deadline, so the restarted member never installs it. When the
# other follower stops, no write can commit.
format: 1
name: fixed-snapshot-deadline
about: A member needs a snapshot of about 1 MB over a slow link, and then the quorum needs it.
bugs: [fixed-snapshot-deadline]
cluster: { nodes: 3, snapshot_every: 50 }
clients: { timeout: 4s }
workloads:
  - register: { clients: 2, keys: 100, think: 60ms, value_size: 16KiB, mix: { put: 1 } }
duration: 28s
faults:
  - { at: 1500ms, as: far, kill: { target: { follower: 1 }, restart_after: 5s } }
  - { at: 5s, load: { idle: { for: 11s } } }
  - { at: 6s, bandwidth: { target: { as: far }, limit: 2Mbit/s, for: 22s } }
  - { at: 15s, kill: { target: { follower: 2 } } }
available: { max_gap: 8s }
expect: { violation: available, within_seeds: 10 }
