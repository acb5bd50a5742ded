# The plan of docs/findings/etcd-watch-bugs with a longer load, which it needs after a setup phase.
format: 1
name: binaries-watches
seed: "17"
world_seed: 531163055550561276
system_file: etcd
cluster: { nodes: 1, election_timeout: 500ms }
workloads:
  - { kv: { clients: 2, keys: 4, think: 20ms..100ms, seed: 9061338635922306405 } }
  - { watch: { duration: 200ms..1s, seed: 4456352664155568808 } }
duration: 2s
liveness: { within: 15s }
