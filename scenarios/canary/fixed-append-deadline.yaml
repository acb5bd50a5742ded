# A batch of entries needs longer than its deadline, so the restarted member never catches up. When
# the other follower stops, no write can commit.
format: 1
name: fixed-append-deadline
about: A member must catch up on large entries over a slow link, and then the quorum needs it.
bugs: [fixed-append-deadline]
cluster: { nodes: 3 }
clients: { timeout: 4s }
workloads:
  - register: { clients: 2, keys: 3, think: 600ms, value_size: 32KiB, mix: { put: 1 } }
duration: 26s
faults:
  - { at: 2s, bandwidth: { target: all, limit: 2Mbit/s, for: 24s } }
  - { at: 3s, kill: { target: { follower: 1 }, restart_after: 5s } }
  - { at: 14s, kill: { target: { follower: 2 } } }
available: { max_gap: 8s }
expect: { violation: available, within_seeds: 10 }
