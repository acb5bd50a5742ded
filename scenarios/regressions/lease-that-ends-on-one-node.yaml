# A lease was renewed while its expiry was pending. The cluster's only member retried the renewal in
# a busy loop and made no other progress.
format: 1
name: lease-that-ends-on-one-node
about: Leases expire on a single node while clients renew them, and the expiry is delayed.
seed: "2"
world_seed: 5808617378111329696
cluster: { nodes: 1 }
workloads:
  - { lease: { clients: 8, think: 5ms..40ms, ttl: 1, seed: 7390523087313457690 } }
duration: 6s
faults:
  - id: failpoint-1
    at: 500ms
    failpoint: { point: before-lease-end, target: n1, action: delay, by: 378.313ms, times: 100, for: 5s }
sometimes: [lease-expired]
