format: 1
name: final-reads-ask-everybody
about: Removed members still run after the heal. The final reads must try the other nodes.
seed: '1945'
world_seed: 1280879366181813370
cluster:
  nodes: 7
  heartbeat: 250ms
  election_timeout: 1s..2s
  snapshot_every: 200
  network:
    latency: 100us..1ms
  disk:
    sync: 3ms..25ms
workloads:
- register:
    clients: 3
    keys: 1
    think: 2ms..30ms
    seed: 8725362568470731775
- kv:
    clients: 2
    keys: 12
    think: 5ms..40ms
    large: 20%
    seed: 8028893969246874866
- txn:
    clients: 1
    keys: 1
    think: 5ms..40ms
    seed: 4878550677982706461
- watch:
    clients: 4
    seed: 3478097416830625554
- lease:
    clients: 4
    seed: 6747039465321865396
- lock:
    clients: 2
    ttl: 1
    seed: 8188973972442138093
- election:
    clients: 4
    ttl: 1
    seed: 3746047758246301318
- membership:
    clients: 1
    seed: 1651493278661536732
duration: 12s
faults:
- id: corrupt-4
  at: 4177.334ms
  corrupt:
    target: leader
    rate: 5%
    for: 4908.247ms
- id: crash-loop-1
  at: 4206.814ms
  crash-loop:
    target: leader
    up: 510.008ms
    down: 96.333ms
    power_loss: true
    for: 916.748ms
- id: replace-16
  at: 4371.032ms
  replace:
    target: n6
- id: replace-18
  at: 4852.821ms
  replace:
    target: n2
- id: delay-2
  at: 5065.6ms
  delay:
    target: c18
    by: 200ms..1.5s
    for: 598.863ms
- id: replace-20
  at: 5208.348ms
  replace:
    target: n5
- id: delay-3
  at: 6232.687ms
  delay:
    target: n6
    by: 20ms..300ms
    links: all
    for: 1970.317ms
- id: replace-27
  at: 7291.926ms
  replace:
    target: leader
- id: replace-28
  at: 7640.352ms
  replace:
    target: n4
- id: replace-29
  at: 7815.553ms
  replace:
    target: n3
- id: replace-30
  at: 7923.991ms
  replace:
    target: n7
- id: replace-35
  at: 9342.944ms
  replace:
    target: n5
- id: replace-36
  at: 9649.46ms
  replace:
    target: n2
- id: replace-39
  at: 10727.444ms
  replace:
    target: leader
- id: replace-40
  at: 11003.649ms
  replace:
    target: n6
liveness:
  heal: quorum
  within: 20s
sometimes:
- leader-changed
- node-restarted
- snapshot-installed
- disk-damaged
- node-refused
- failpoint-hit
- space-exceeded
- member-added
- lock-acquired
- outcome-unknown
