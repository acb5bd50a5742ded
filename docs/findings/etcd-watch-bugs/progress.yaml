# Shrunk from `binaries-watches`, seed 17: the violation is watch/event-after-progress.
# Original failure: op7 (watch kv/1 by c5) received kv/1 at revision 3, after a progress notification for revision 3
# This plan fails with the timing seed in `world_seed` below; 13 of 20 other timing seeds fail too.
format: 1
name: binaries-watches
seed: "17"
world_seed: 531163055550561276
system_file: etcd
cluster: { nodes: 1, election_timeout: 500ms }
workloads:
  - { kv: { clients: 2, keys: 4, think: 20ms..100ms, seed: 9061338635922306405 } }
  - { watch: { duration: 200ms..1s, seed: 4456352664155568808 } }
duration: 100ms
liveness: { within: 15s }
