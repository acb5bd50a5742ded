# squall sweep scenarios/binaries/snapshots.yaml --system systems/etcd.yaml
format: 1
name: binaries-snapshots
about: A watch stays open on a member that is cut off and then catches up from a snapshot.
cluster: { nodes: 3, election_timeout: 500ms, snapshot_every: 20 }
clients: { sticky: each }
workloads:
  - kv: { clients: 3, keys: 4, think: 20ms, mix: { put: 1 } }
  - watch: { clients: 3, duration: 8s, progress: false }
duration: 9s
faults:
  - { at: 2s, partition: { isolate: n3, for: 4s } }
  # A restart drops the 5,000 log entries that etcd keeps in memory for slow members.
  - { at: 4500ms, restart: { target: [n1, n2] } }
sometimes: [snapshot-installed, watch-event]
