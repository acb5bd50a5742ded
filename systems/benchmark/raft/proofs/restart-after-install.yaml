format: 1
name: restart-after-install
about: A follower restarts after it has installed a snapshot.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 8, keys: 8, think: 1ms, mix: { add: 20, read: 1 } }
duration: 3s
faults:
  - at: 700ms
    kill: { target: one-follower, restart_after: 1500ms }
  - when: { event: installing, after: 50ms }
    restart: { target: subject }
