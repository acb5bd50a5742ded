# For 2.6.0: n5 never becomes ready, so the replay ends with the error `failed to start`.
format: 1
name: bootstrap-gap
seed: 0
world_seed: 0
setup_seed: 8242755693
system_file: tarantool
cluster: { nodes: 5 }
workloads:
  - set: { clients: 1, consistency: eventual, seed: 0 }
duration: 100ms
