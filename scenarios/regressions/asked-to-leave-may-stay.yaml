# Guards against a bug in the harness's damage budget. It assumed that n2 and n4, whose disks were
# wiped, had left as soon as their removal was requested. It then allowed n1's removal too, which
# left two of four members.
format: 1
name: asked-to-leave-may-stay
about: Removing two wiped members fails for lack of a leader. A third must not be removed.
seed: "401780435113"
world_seed: 8197733223451199997
cluster:
  nodes: 6
  heartbeat: 250ms
  election_timeout: 1s..2s
  snapshot_every: 5000
  network: { latency: 100us..1ms }
  disk: { sync: 200us }
workloads:
  - { register: { clients: 3, keys: 2, think: 2ms..30ms, seed: 2651383705727630833 } }
  - { kv: { clients: 1, keys: 1, think: 5ms..40ms, large: 20%, mix: { get: 4, put: 3, delete: 1, txn: 3, range: 2, past: 1 }, seed: 5519947317389167887 } }
  - { txn: { clients: 1, keys: 5, think: 5ms..40ms, mix: { get: 1, put: 1, txn: 8, range: 2, past: 1 }, seed: 997089803325261960 } }
  - { watch: { clients: 4, seed: 4231425304609258538 } }
  - { lease: { clients: 1, seed: 8581725074007132359 } }
  - { lock: { clients: 1, ttl: 1, seed: 1310211167983424472 } }
  - { election: { clients: 4, ttl: 1, seed: 912080409867601887 } }
  - { membership: { clients: 1, seed: 6511985668408548944 } }
duration: 12s
faults:
  - id: pause-1
    at: 135.284ms
    pause: { target: n1, for: 2153.876ms }
  - id: replace-1
    at: 865.996ms
    replace: { target: leader }
  - id: wipe-1
    at: 1166.318ms
    wipe: { target: n2, restart_after: 246.265ms }
  - id: replace-2
    at: 1813.934ms
    replace: { target: { follower: 5 } }
  - id: pause-2
    at: 2290.16ms
    pause: { target: [n1, n4], for: 2745.682ms }
  - id: bandwidth-1
    at: 2808.175ms
    bandwidth: { target: c8, limit: 256KiB/s, for: 1889.175ms }
  - id: wipe-2
    at: 3124.275ms
    wipe: { target: leader, restart_after: 891.376ms }
  - id: replace-3
    at: 3407.908ms
    replace: { target: leader }
  - id: wipe-3
    at: 4016.651ms
    wipe: { target: leader, restart_after: 1037.794ms }
  - id: bandwidth-2
    at: 4698.35ms
    bandwidth: { target: [n1, n2, n3, n4, n5, n6], limit: 256KiB/s, for: 2200.047ms }
  - id: replace-4
    at: 4863.402ms
    replace: { target: n2 }
  - id: pause-3
    at: 5036.842ms
    pause: { target: [n1, n3, n4, n5], for: 3481.496ms }
  - id: replace-5
    at: 5330.503ms
    replace: { target: n4 }
  - id: wipe-4
    at: 5894.935ms
    wipe: { target: leader, restart_after: 113.754ms }
  - id: replace-6
    at: 6107.942ms
    replace: { target: n2 }
  - id: bandwidth-3
    at: 6899.397ms
    bandwidth: { target: [n2, n4], limit: 256KiB/s, direction: to, links: clients, for: 1852.497ms }
  - id: wipe-5
    at: 6965.562ms
    wipe: { target: leader, restart_after: 94.56ms }
  - id: wipe-6
    at: 7571.609ms
    wipe: { target: n3, restart_after: 42.226ms }
  - id: replace-7
    at: 8014.554ms
    replace: { target: n1 }
  - id: pause-4
    at: 8519.338ms
    pause: { target: [n1, n2, n4, n5], for: 324.907ms }
  - id: pause-5
    at: 8845.245ms
    pause: { target: [n2, n4], for: 524.128ms }
  - id: replace-8
    at: 9078.683ms
    replace: { target: n5 }
  - id: pause-6
    at: 9370.373ms
    pause: { target: [n2, n4, n5, n6], for: 3742.145ms }
  - id: replace-9
    at: 9666.738ms
    replace: { target: leader }
  - id: wipe-8
    at: 10043.59ms
    wipe: { target: leader, restart_after: 1834.55ms }
  - id: replace-10
    at: 10389.261ms
    replace: { target: leader }
  - id: bandwidth-4
    at: 10573.454ms
    bandwidth: { target: n1, limit: 32KiB/s, direction: to, for: 922.723ms }
  - id: replace-11
    at: 11572.595ms
    replace: { target: { follower: 5 } }
dropped: ["wipe-7: a minority's disks are damaged at the most", "wipe-9: a minority's disks are damaged at the most"]
liveness: { heal: all, within: 20s }
