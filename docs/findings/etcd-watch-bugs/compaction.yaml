# Shrunk from `binaries-compaction`, seed 1: the violation is watch/missed-event.
# Original failure: op72 (watch kv/* by c4, from 16) reached revision 27, but missed the change to kv/4 at revision 16 (see op42)
# This plan fails with the timing seed in `world_seed` below; 5 of 20 other timing seeds fail too.
format: 1
name: binaries-compaction
seed: "1"
world_seed: 8582208289103203882
system_file: etcd
cluster: { nodes: 1, election_timeout: 500ms, disk: { sync: 1ms..10ms } }
workloads:
  - kv:
      clients: 2
      keys: 4
      think: 20ms..100ms
      mix: { get: 2, put: 4, delete: 3, range: 1, past: 1 }
      seed: 4799597780306940974
  - { watch: { duration: 100ms..500ms, progress: false, seed: 5676236653143537473 } }
duration: 2576.757ms
faults:
  - id: compact-3
    at: 1776.757ms
    compact: { keep: 5 }
  - id: compact-2
    at: 2076.757ms
    compact: { keep: 5 }
liveness: { within: 15s }
