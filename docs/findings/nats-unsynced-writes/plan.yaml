# Shrunk from `nats-power-loss`, seed 2: the violation is durable/lost-write.
# Original failure: set1: 2001 was acknowledged before the final read was invoked, but that read does not contain it; 13 elements are lost in total
# This plan fails with the timing seed in `world_seed` below; 12 of 20 other timing seeds fail too.
format: 1
name: nats-power-loss
seed: "2"
world_seed: 5808617378111329696
system: generic
system_file: nats
cluster: { nodes: 3 }
workloads:
  - { set: { clients: 1, think: 100ms..200ms, mix: { add: 1 }, consistency: eventual, seed: 1682943660123182927 } }
duration: 5s
faults:
  - id: kill-1
    at: 4.5s
    kill: { target: [n1, n2, n3], power_loss: true, restart_after: 200ms }
liveness: { within: 30s }
