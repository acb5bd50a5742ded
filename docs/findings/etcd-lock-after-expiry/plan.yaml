# Shrunk from `binaries-locks`, seed 2: the violation is mutual-exclusion/missing-queue-entry.
# Original failure: op54 acquired lock-1 at revision 53, but its queue entry lock-1/6d709b76daa80f1c did not exist
# This plan fails with the timing seed in `world_seed` below; 4 of 20 other timing seeds fail too.
format: 1
name: binaries-locks
seed: "2"
world_seed: 6700849829789611550
system_file: etcd
cluster: { nodes: 1, election_timeout: 500ms }
workloads:
  - { lock: { clients: 3, think: 50ms..200ms, seed: 2257442198030092605 } }
duration: 3.9s
faults:
  - id: pause-1
    at: 0s
    pause: { target: c2, for: 3536.362ms }
  - id: kill-1
    at: 3298.719ms
    kill: { target: c3, restart_after: 500ms }
liveness: { within: 15s }
