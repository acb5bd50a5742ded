# The steps behind the failures of `binaries-transactions`: the violation is replicas-equal/divergence-at-the-end.
format: 1
name: etcd-txn-divergence
world_seed: 1
system_file: etcd
cluster: { nodes: 3, election_timeout: 500ms }
workloads:
  - script:
      ops:
        - { at: 2s, put: { key: kv/1, value: a } }
        - { at: 2100ms, put: { key: kv/1, value: b } }
        - { at: 2200ms, compact: 3 }
        - { at: 2300ms, reads: { of: [{ prefix: kv/, revision: 2 }], put: { key: kv/2, value: c } } }
duration: 2500ms
liveness: { within: 5s }
