# yaml-language-server: $schema=../schema.json
# Both files in this directory have the same `name`, so a plan runs with either.
format: 1
name: nats
about: NATS 2.10 or later with JetStream, set to sync each write.
binary: nats-server
install:
  packages: [nats-server, python3-pip]
  run: [python3 -m pip install --target site-packages --requirement requirements.txt]
args: [--config, nats.conf]
ports: { client: 4222, peer: 6222 }
peers: { each: '"nats://{ip}:{peer_port}"' }
files:
  nats.conf: |
    server_name: {name}
    listen: "{ip}:{client_port}"
    cluster { name: squall, listen: "{ip}:{peer_port}", routes: [{other_peers}] }
    jetstream { store_dir: "{data_dir}", sync_interval: always }
ready: Server is ready
events:
  stream-leader-elected: JetStream cluster new stream leader
protocol: json-lines
client:
  binary: ./client.py
  workloads: [set]
  mounts: { /opt/site-packages: site-packages }
  env: { PYTHONPATH: /opt/site-packages }
