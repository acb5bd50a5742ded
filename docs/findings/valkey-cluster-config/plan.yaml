format: 1
name: valkey-config
seed: "10"
world_seed: 3102988390909939799
setup_seed: 0
ticks: true
system_file: valkey
node_roles: [server, server, server, server, server, server]
failover: 5s
cluster: { nodes: 6 }
workloads:
  - { register: { clients: 1, think: 500ms, mix: { read: 1 }, seed: 7986233962279701204 } }
duration: 3s
faults:
  - id: kill-1
    at: 0s
    kill: { target: n1, restart_after: 5s }
  - id: kill-2
    when: { event: after-rename, path: "nodes.conf.tmp-*" }
    kill: { target: subject, power_loss: true, restart_after: 100ms }
liveness: { within: 16s, overtime: 180s }
