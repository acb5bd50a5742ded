format: 1
name: proof-11
about: Backups have an update that their restarted primary lacks, and one of them later takes over.
workloads:
  - register: { clients: 2, keys: 1, think: 30ms, mix: { read: 10, write: 1, cas: 20 } }
duration: 3300ms
faults:
  - at: 1s
    partition: { isolate: leader, direction: to, for: 300ms }
  - at: 1300ms
    restart: { target: leader }
  - at: 1700ms
    kill: { target: leader, restart_after: 1600ms }
