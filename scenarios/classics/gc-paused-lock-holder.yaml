# yaml-language-server: $schema=../schema.json
# Kleppmann, "How to do distributed locking", 2016: a lock holder is paused for longer than its
# lease's TTL, then continues its work. Writes that carry a fencing token are rejected. Unfenced
# writes corrupt the data that the lock protects.
format: 1
name: gc-paused-lock-holder
about: Clients that lead an election are paused for longer than their leases' TTL.
cluster: { nodes: 3 }
workloads:
  - election: { clients: 4, ttl: 1 }
duration: 15s
faults:
  - when: { event: lock-acquired, after: 50ms }
    repeat: 8
    pause: { target: subject, for: 2500ms }
liveness: { within: 10s }
sometimes: [lock-acquired, work-refused]
sensitivity: { with: { workloads: [ { election: { clients: 4, ttl: 1, fenced: false } } ] }, violation: mutual-exclusion, within_seeds: 20 }
