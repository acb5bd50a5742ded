# A read-only transaction that was retried in its session ran twice and returned two different
# results.
format: 1
name: read-in-a-session
about: A read that is retried in a session must return the same result despite other writes.
seed: "1"
world_seed: 8467144129071614358
cluster: { nodes: 3 }
workloads:
  - script:
      ops:
        - { client: 1, at: 1s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
        - { client: 1, at: 1.2s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
        - { client: 1, at: 1.4s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
        - { client: 1, at: 1.6s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
        - { client: 1, at: 1.8s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
        - { client: 1, at: 2s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
        - { client: 1, at: 2.2s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
        - { client: 1, at: 2.4s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
        - { client: 1, at: 2.6s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
        - { client: 1, at: 2.8s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
        - { client: 1, at: 3s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
        - { client: 1, at: 3.2s, once: { op: { txn: { then: [{ get: kv/1 }] } }, answers: 2 } }
  - { kv: { clients: 4, keys: 1, think: 1ms, mix: { put: 1 }, seed: 5673448063581738858 } }
duration: 4s
