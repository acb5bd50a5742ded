format: 1
name: ovsdb-full-disk
about: "One server's disk is full for a moment, and the server restarts later."
seed: "0"
world_seed: 6015368778505196800
setup_seed: 0
system_file: ovsdb
cluster: { nodes: 3 }
workloads:
  - { register: { clients: 3, keys: 2, think: 10ms, seed: 840955627342028149 } }
duration: 2s
faults:
  - id: disk-full-1
    at: 200ms
    disk: { full: { target: n2, for: 800ms } }
  - id: kill-1
    at: 1.5s
    kill: { target: n2, restart_after: 100ms }
liveness: { overtime: 180s }
