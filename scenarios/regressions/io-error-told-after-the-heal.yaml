format: 1
name: io-error-told-after-the-heal
about: A node exits after the heal because of an injected disk error. It must be restarted.
seed: "102"
world_seed: 6
cluster: { nodes: 2, snapshot_every: 5, disk: { sync: 20ms..60ms } }
workloads:
  - { kv: { clients: 4, keys: 8, think: 5ms..200ms, mix: { put: 1 }, large: 30%, seed: 4982598535011840043 } }
duration: 3s
faults:
  - id: disk-io-error-1
    at: 2876.655ms
    disk: { io-error: { target: [n1, n2], fails: [write, sync], rate: 50%, for: 1s } }
liveness: { within: 15s }
