# The bit flips depend on `world_seed`. Unit tests of the log cover the same damage directly.
format: 1
name: damaged-length-and-end-mark
about: Bit flips in the length of a log record looked like a torn write, so a node restarted without its synced vote.
seed: "235115229565"
world_seed: 5
cluster: { nodes: 3, network: { latency: 10ms..30ms } }
workloads:
  - { script: { clients: 1, ops: [{ client: 1, at: 43ms, put: { key: "{t1}kv/2", value: v1 } }] } }
duration: 3.2s
faults:
  - id: kill-1
    at: 444ms
    kill: { target: [n1, n2], power_loss: true, restart_after: 719.818ms }
  - id: kill-3
    at: 1.482s
    kill: { target: [n1, n2], restart_after: 131.462ms }
  - id: clock-leap-1
    at: 1.961s
    clock: { leap: { target: [n1, n2, n3], by: 425ms } }
  - id: disk-bitflip-3
    at: 2.953s
    disk: { bitflip: { target: n2, bits: 8, restart_after: 2s } }
liveness: { within: 20s }
