# The scenarios of seeds.rs. Together they reach every strategy, chain and setting.
chains-cluster:
  seeds: [20, 800]
  system:
    has_leaders: true
    workloads: &all ["register: { mix: { read: 1, write: 1, cas: 1 } }", "set: {}", "queue: {}", "counter: {}"]
  scenario:
    cluster: { nodes: [2, 3, 5] }
    workloads: all
    duration: 10m
    swarm: { chains: all }
    calibration: &calibration
      startup: 730ms
      latency: 17ms
      restart: 910ms
      failover: 1.3s
      max_value_size: 16384
      calls_per_operation: 31
      idle_calls_per_second: 420
      calls_per_restart: 300
      sites:
        - { call: write, path: "log-*", writes: 1 }
        - { call: sync, path: "log-*", writes: 2 }
        - { call: rename, path: 'a "b": c', writes: 300 }
        - { call: create, path: large, writes: 40, value_size: 2048 }
        - { call: sync, path: vote, cause: failover }
        - { call: create, path: copy, cause: catch-up }
        - { call: truncate, path: "log-*", cause: recovery }
        - { call: remove, path: pid, cause: shutdown }
      assertions:
        - { message: 'a "quoted": text', node: 2, after: 300ms }
        - { message: repeated, node: 1, after: 20ms, repeats: true }
        - { message: of a client }
chains-one-node:
  seeds: [10, 400]
  system: { workloads: *all }
  scenario: { cluster: { nodes: 1 }, workloads: all, duration: 10m, swarm: { chains: all }, calibration: *calibration }
chains-roles:
  seeds: [0, 300]
  system:
    roles: [[monitor, 1, false], [proxy, 1, false], [store, null, true]]
    unsupported: [disk-lose-unsynced, load-idle]
    workloads: ["bank: {}", "lock: {}", "list-append: {}"]
  scenario: { cluster: { nodes: 5 }, workloads: all, duration: 2m, swarm: { chains: all }, calibration: auto }
chains-stated:
  seeds: [0, 150]
  system: { has_leaders: true }
  scenario:
    cluster: { nodes: 3, cpus: 2, disk: { sync: 3ms } }
    workloads: [register: { keys: 2, rate: 50/s }, set: { value_size: 100B }, script: { ops: [] }]
    clients: { timeout: 2s }
    duration: 20s
    faults: [{ at: 5s, pause: { target: c1, for: 1s } }]
    calibration: { startup: 1s, latency: 5ms, restart: 300ms, max_keys: 1 }
    swarm: { chains: all, kinds: [kill, partition, pause, clock-jump] }
chains-varied:
  seeds: [4, 200]
  system: { has_leaders: true, workloads: *all }
  scenario:
    workloads: all
    duration: 1m
    calibration: *calibration
    swarm:
      chains: all
      conditions: [wan, slow-disks, slow-links, idle, long-fault]
      vary: [size, keys, clients, sticky, load, mix, client-timeout]
chains-built-in:
  seeds: [0, 200]
  scenario:
    cluster: { nodes: [3, 5] }
    workloads: [kv: {}, session: {}, watch: {}, register: {}, lock: {}, lease: {}]
    duration: 30s
    swarm: { chains: all, vary: [workloads, elections, latency, timeouts] }
chains-without-leader:
  seeds: [0, 150]
  scenario: { system: primary-backup, cluster: { nodes: [2, 3] }, workloads: [tickets: {}], duration: 1m, swarm: { chains: all } }
aimed:
  seeds: [6, 200]
  scenario:
    cluster: { nodes: [3, 5], shards: 2 }
    workloads: [kv: { value_size: 0B..64KiB }, lock: {}, register: {}]
    duration: 8s
    swarm:
      aimed: {}
      short_runs: { share: 50% }
      fault_free: 30%
      extra_families: [http2]
      conditions: [wan, slow-disks, slow-links, idle, long-fault]
      vary: [workloads, size, timeouts, latency, shards, keys, clients, heal, client-timeout, elections, sticky, snapshots, value-size, load, mix]
picked:
  seeds: [4, 150]
  system: { roles: [[monitor, 1, false], [store, null, true]] }
  scenario: { workloads: [register: {}], duration: 10s, swarm: { processes: [worker] } }
crash-points-cluster:
  seeds: [8, 300]
  system: { has_leaders: true }
  scenario: { workloads: [set: {}], duration: 5s, crash_points: { states: 8 } }
crash-points-one-node:
  seeds: [0, 100]
  system: { unsupported: [disk-torn-write] }
  scenario: { cluster: { nodes: 1 }, workloads: [queue: {}], duration: 5s, faults: [{ at: 1s, pause: { target: one, for: 1s } }], crash_points: {} }
test-crashes:
  seeds: [10, 160]
  system: { is_test: true }
  scenario: { duration: 4m, crash_points: { states: 8 } }
test-schedules:
  seeds: [8, 200]
  system: { is_test: true }
  scenario: { duration: 4m, swarm: { kinds: [preempt], pick: 1 } }
probes:
  seeds: [1, 20]
  system: { has_leaders: true, workloads: *all }
  scenario: &probed { workloads: all, duration: 10m, calibration: auto, swarm: { chains: all } }
probes-without-kill:
  seeds: [0, 20]
  system: { unsupported: [kill], workloads: *all }
  scenario: *probed
probes-without-pause:
  seeds: [0, 20]
  system: { unsupported: [kill, pause], workloads: *all }
  scenario: *probed
probes-without-writes:
  seeds: [0, 20]
  system: { is_silent: true, workloads: *all }
  scenario: *probed
