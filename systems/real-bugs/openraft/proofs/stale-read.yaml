format: 1
name: stale-read
about: The responses to a leader's last append arrive after it was replaced, while a read waits for a quorum.
cluster: { nodes: 3, network: { latency: 1ms..2ms } }
clients: { sticky: each, retries: 0, timeout: 1s }
# Each operation goes to all nodes, since any of them may lead.
workloads:
  - script:
      ops:
        - { client: 1, at: 1020ms, op: { workload: register, op: write, key: k1, value: "11" } }
        - { client: 2, at: 1020ms, op: { workload: register, op: write, key: k1, value: "12" } }
        - { client: 3, at: 1020ms, op: { workload: register, op: write, key: k1, value: "13" } }
        - { client: 1, at: 3s, op: { workload: register, op: write, key: k1, value: "21" } }
        - { client: 2, at: 3s, op: { workload: register, op: write, key: k1, value: "22" } }
        - { client: 3, at: 3s, op: { workload: register, op: write, key: k1, value: "23" } }
        - { client: 1, at: 3200ms, op: { workload: register, op: read, key: k1 } }
        - { client: 2, at: 3200ms, op: { workload: register, op: read, key: k1 } }
        - { client: 3, at: 3200ms, op: { workload: register, op: read, key: k1 } }
duration: 4s
faults:
  - { at: 1s, delay: { target: leader, direction: to, by: 2200ms..2230ms, for: 3s } }
  - { at: 1050ms, partition: { isolate: leader, direction: from, for: 2950ms } }
liveness: { within: 10s }
