# yaml-language-server: $schema=../schema.json
format: 1
# Both files in this directory have the same `name`, so a plan runs with either.
name: nats
about: NATS 2.10 or later with JetStream, set to sync each write. Prefer system.yaml with `--set sync_interval=always`.
binary: nats-server
install:
  packages: [nats-server, python3-pip]
  run: [python3 -m pip install --target site-packages --requirement requirements.txt]
args: [--config, nats.conf]
params:
  # The server's own default is 2m.
  sync_interval: [always, 2m]
ports: { client: 4222, peer: 6222 }
peers: { each: '"nats://{ip}:{peer_port}"' }
files:
  nats.conf: |
    server_name: {name}
    listen: "{ip}:{client_port}"
    cluster { name: squall, listen: "{ip}:{peer_port}", routes: [{other_peers}] }
    jetstream { store_dir: "{data_dir}", sync_interval: "{param.sync_interval}" }
ready: Server is ready
# A server that runs out of space disables JetStream by design, until it is restarted.
guarantees: { recovers_from_disk_errors: false }
mounts: &libraries { /opt/site-packages: site-packages }
env: &python { PYTHONPATH: /opt/site-packages }
setup:
  - { until: [./create_stream.py, "{ip}", set1] }
events:
  stream-leader-elected: JetStream cluster new stream leader
workload_options:
  set: { keys: 1, consistency: eventual }
protocol: json-lines
client:
  binary: ./client.py
  workloads: [set]
  mounts: *libraries
  env: *python
