format: 1
name: beanstalkd-zero-body
about: The server is killed after it writes a job's header, but before it writes the body.
seed: "0"
world_seed: 6823778254844402649
setup_seed: 0
system_file: beanstalkd
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, mix: { add: 1 }, think: 100ms, seed: 4776107989510310559 }
duration: 1s
faults:
  # A job takes four writes: the length of the tube's name, the name, the header and the body.
  - id: kill
    when: { event: after-write, path: "binlog.*", during: service, count: 7 }
    kill: { target: subject, restart_after: 10ms }
