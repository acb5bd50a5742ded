# yaml-language-server: $schema=../schema.json
# `when` triggers a fault on an event, and `subject` is the node or client that the event concerns.
# `squall list events` lists the events.
format: 1
name: 04-when
about: The leader cannot send while two clients are paused, and election candidates are killed.
cluster: { nodes: 5 }
workloads:
  - kv: { clients: 5, keys: 4, think: 10ms }
duration: 12s
faults:
  - at: 3s
    partition: { isolate: leader, direction: from, for: 2s }
  - at: 3s
    pause: { target: { clients: 2 }, for: 2s }
  - when: { event: election-started, after: 5ms }
    repeat: 3
    kill: { target: subject, restart_after: 500ms }
liveness: { within: 10s }
sometimes: [election-started, node-restarted]
