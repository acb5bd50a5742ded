format: 1
name: beanstalkd-clock-step
about: The wall clock steps back, and the server later loses power.
seed: "0"
world_seed: 2841244520342968930
setup_seed: 0
system_file: beanstalkd
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, mix: { add: 1 }, think: 100ms, seed: 508121252301137478 }
duration: 1s
faults:
  - { id: clock-step, at: 400ms, clock: { jump: { target: n1, by: "-60s" } } }
  - { id: power-loss, at: 900ms, disk: { lose-unsynced: { target: n1, restart_after: 10ms } } }
