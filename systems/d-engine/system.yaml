# yaml-language-server: $schema=../schema.json
format: 1
name: d-engine
about: d-engine 0.2.4 as published, in the server and the client of sim/examples/d-engine-binary.
binary: d-engine-node
args: [d-engine.toml]
ports: { client: 9081 }
peers:
  each: "{{ id = {id}, name = '{name}', address = '{ip}:{client_port}', role = 1, status = 3 }}"
files:
  d-engine.toml: |
    [cluster]
    node_id = {id}
    listen_address = "{ip}:{client_port}"
    initial_cluster = [{peers}]
    db_root_dir = "db"
    log_dir = "logs"

    # A starting node waits for all of its peers, and by default checks again only after 3 s.
    [retry.membership]
    base_delay_ms = 100

    [raft.snapshot]
    enable = false
    snapshots_dir = "db/snapshots"
leadership:
  leader: '→ Leader \(term (?<term>\d+)'
  follower: '→ Follower \(term (?<term>\d+)'
protocol: json-lines
client:
  binary: d-engine-client
  workloads: [register]
