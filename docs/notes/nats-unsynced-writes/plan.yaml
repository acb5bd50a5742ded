# Shrunk from `nats-power-loss`, seed 0: the violation is durable/lost-write.
# Original failure: set1: 9001 was acknowledged before the final read was invoked, but that read does not contain it; 5 elements are lost in total
# This plan fails with the timing seed in `world_seed` below; 2 of 8 other timing seeds fail too.
format: 1
name: nats-power-loss
seed: "0"
world_seed: 6015368778505196800
setup_seed: 0
system: generic
system_file: nats
params: { sync_interval: 2m }
cluster: { nodes: 3 }
workloads:
  - { set: { clients: 1, think: 100ms..200ms, mix: { add: 1 }, consistency: eventual, seed: 3741725339061874218 } }
duration: 500ms
faults:
  - id: kill-1
    at: 300ms
    kill: { target: [n1, n2, n3], power_loss: true, restart_after: 200ms }
liveness: { within: 30s }
