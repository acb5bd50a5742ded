# yaml-language-server: $schema=../schema.json
# `kill` is a SIGKILL. With `power_loss`, unsynced writes may also be lost or torn. With `heal:
# quorum`, a minority stays down at the end, and the remaining nodes must still serve clients.
format: 1
name: 03-power
about: A majority loses power repeatedly. Acknowledged writes must survive.
cluster: { nodes: 5, disk: { sync: 2ms..15ms } }
workloads:
  - kv: { clients: 4, keys: 4, think: 10ms }
duration: 12s
faults:
  - every: 2s..4s
    kill: { target: majority, power_loss: true, restart_after: 200ms..1s }
  - between: 3s..9s
    kill: { target: one } # no `restart_after`, so the node stays down
liveness: { heal: quorum, within: 10s }
sometimes: [node-restarted, outcome-unknown]
