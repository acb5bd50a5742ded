# A read at the leader returned older data than an earlier read at a follower. The leader used its
# applied index instead of the commit index that it had sent to the followers (see ADR 20).
format: 1
name: leader-that-applies-late
about: The leader serves a read while its followers have applied more entries than it has.
seed: "18"
world_seed: 4722337262518217980
cluster: { nodes: 2 }
workloads:
  - { register: { clients: 2, keys: 4, think: 2ms..30ms, seed: 5742949811368458572 } }
  - { kv: { clients: 2, keys: 6, think: 5ms..40ms, seed: 2799510102095911796 } }
  - { watch: { clients: 1, seed: 6800937189408010981 } }
duration: 2.2s
faults:
  - id: failpoint-3
    at: 1s
    failpoint: { point: before-apply, target: leader, action: delay, by: 80ms, times: 20, for: 4s }
liveness: { within: 15s }
