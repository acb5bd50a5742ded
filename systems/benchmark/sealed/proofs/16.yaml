format: 1
name: proof-16
about: A primary receives its last lease late.
clients: { sticky: each, timeout: 80ms, retries: 0 }
workloads:
  - set: { clients: 3, keys: 1, think: 40ms, mix: { add: 1, read: 1 } }
duration: 3500ms
faults:
  - at: 1s
    as: old
    delay: { target: leader, direction: to, by: 900ms, for: 220ms }
  - at: 1220ms
    partition: { isolate: { as: old }, direction: from, for: 2s }
