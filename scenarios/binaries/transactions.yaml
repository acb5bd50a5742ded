# squall sweep scenarios/binaries/transactions.yaml --system systems/etcd.yaml
format: 1
name: binaries-transactions
about: Three nodes serve transactions and reads of past revisions while their history is compacted.
cluster: { nodes: 3, election_timeout: 500ms }
workloads:
  - kv: { clients: 2, keys: 4, think: 30ms..100ms }
  - txn: { clients: 2, keys: 4, think: 30ms..100ms }
duration: 6s
faults:
  - { every: 1s..2s, compact: { keep: 10 } }
liveness: { within: 15s }
