# A lock holder was paused until its lease expired, and then continued to write.
# Messages: 4s..4.12s
format: 1
name: unfenced-lock
about: A lock holder is paused until its lease expires, and then writes as if it still held the lock.
seed: "2"
world_seed: 10
bugs: [no-fencing]
cluster: { nodes: 3 }
workloads:
  - { lock: { clients: 3, think: 50ms..200ms, ttl: 1, seed: 2257442198030092605 } }
duration: 5s
faults:
  - id: sleep
    at: 1.5s
    pause: { target: [c2, c3], for: 2.5s }
expect: { violation: mutual-exclusion, within_seeds: 100 }
