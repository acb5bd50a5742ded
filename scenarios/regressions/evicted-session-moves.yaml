# A shard left a group that had evicted a session, and a retry in that session was applied again.
format: 1
name: evicted-session-moves
about: "A shard's new group must close the sessions whose responses the old group has lost."
seed: "589449552796"
world_seed: 1762626720233099614
params:
  require_leader: "true"
  shard_piece_bytes: "1048576"
  short_deadlines: "true"
  snapshot_memory_bytes: "4096"
  watch_batch_changes: "1000"
  watch_cache_changes: "16"
cluster:
  nodes: 3
  heartbeat: 50ms
  election_timeout: 250ms..500ms
  eager_elections: true
  snapshot_every: 20
  shards: 2
  disk: { sync: 1ms..3ms }
workloads:
  - shard:
      clients: 5
      tags: 2
      keys: 2
      think: 20ms..100ms
      requests: all
      value_size: 0B..4KiB
      seed: 5385754241924707194
  - { register: { clients: 1, keys: 1, think: 50ms..200ms, seed: 5683744692654262339 } }
  - { kv: { clients: 1, keys: 2, think: 50ms..200ms, mix: { get: 2, put: 2, delete: 1 }, seed: 1081094335677902900 } }
  - { txn: { clients: 1, keys: 2, think: 50ms..200ms, seed: 8207953876710277153 } }
  - { session: { clients: 2, keys: 2, think: 50ms..300ms, requests: all, seed: 6464041724158689844 } }
  - { watch: { clients: 1, prefix: "{t1}kv/", seed: 1690455548914241140 } }
  - { lease: { clients: 1, ttl: 2, requests: all, seed: 8728909381521591856 } }
  - { lock: { clients: 3, think: 20ms..150ms, tag: line, requests: all, seed: 939991954158948663 } }
  - { election: { clients: 3, think: 20ms..150ms, tag: line, requests: all, seed: 6399831217745353529 } }
  - { membership: { clients: 1, requests: all, seed: 3002201721469169935 } }
  - { hello: { think: 100ms..300ms, seed: 326365228112930900 } }
duration: 4493.875ms
faults:
  - id: pause-1
    when: { event: snapshot-installed }
    within: 333333.333us..4493.875ms
    repeat: 4
    pause: { target: subject, for: 973.416ms }
  - id: replace-1
    when: { event: log-truncated, after: 4.807ms }
    within: 333333.333us..4493.875ms
    replace: { target: subject }
  - id: transfer-leader-1
    when: { event: log-truncated, after: 64.093ms }
    within: 333333.333us..4493.875ms
    transfer-leader: { to: { follower: 2 } }
  - id: partition-1
    when: { event: membership-proposed }
    within: 333333.333us..4493.875ms
    partition: { isolate: subject, for: 5.828ms }
  - id: kill-1
    when: { event: shard-moving, after: 19.237ms }
    within: 333333.333us..4493.875ms
    kill: { target: leader, restart_after: 854.044ms }
  - id: kill-2
    when: { event: lock-acquired, after: 1.278ms }
    within: 333333.333us..4493.875ms
    kill: { target: subject, power_loss: true, restart_after: 319.29ms }
  - id: kill-3
    when: { event: lock-acquired, after: 413.877ms }
    within: 333333.333us..4493.875ms
    kill: { target: subject, power_loss: true, restart_after: 485.723ms }
  - id: transfer-leader-2
    when: { event: failpoint-hit }
    within: 629.902ms..2629.902ms
    repeat: 2
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-3
    when: { event: election-started }
    within: 629.902ms..3629.902ms
    transfer-leader: { to: { follower: 1 } }
  - id: reset-connections-1
    when: { event: shard-moved, after: 36.697ms }
    within: 3443.269ms..4493.875ms
    reset-connections: { target: [n1, n2, n3] }
  - id: pause-2
    when: { event: shard-moved, after: 63.973ms }
    within: 3443.269ms..4493.875ms
    pause: { target: [n1, n2, n3], for: 49.896ms }
  - id: failpoint-1
    at: 629.902ms
    failpoint: { point: before-lease-end, target: leader, action: delay, by: 2965.384ms, times: 50, for: 1430.466ms }
  - id: move-shard-1
    at: 1270.521ms
    move-shard: { key: "{line}", seed: 3700119371555343290 }
  - id: move-shard-2
    at: 1597.734ms
    move-shard: { seed: 5786745767394849799 }
  - id: load-spike-1
    at: 1797.672ms
    load: { spike: { times: 2, for: 665.185ms } }
  - id: clock-reset-1
    at: 1869.758ms
    clock: { reset: { target: leader } }
  - id: move-shard-3
    at: 2489.511ms
    move-shard: { key: "{line}", seed: 2083393232094202815 }
  - id: move-shard-4
    at: 2776.158ms
    move-shard: { seed: 7834452258279959085 }
  - id: clock-reset-2
    at: 3006.429ms
    clock: { reset: { target: n2 } }
  - id: move-shard-5
    at: 3443.269ms
    move-shard: { seed: 9218133553244596063 }
  - id: move-shard-6
    at: 3751.662ms
    move-shard: { seed: 6154029930753217629 }
  - id: load-spike-2
    at: 3756.766ms
    load: { spike: { times: 10, for: 705.505ms } }
  - id: clock-reset-3
    at: 3965.79ms
    clock: { reset: { target: [n1, n2, n3] } }
  - id: move-shard-7
    at: 4327.687ms
    move-shard: { key: "{line}", seed: 7674845656795924636 }
repeat_early_faults: true
liveness: { within: 20s }
sometimes: [shard-moved, leader-changed, node-restarted, lock-acquired]
regression:
  attempts: 6
  violation: sessions/retry-response-differs
  failed: 7
  timings: 9
  faults: [move-shard-6]
  after_startup: true
