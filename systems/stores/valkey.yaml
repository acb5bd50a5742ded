format: 1
name: valkey
about: A Valkey cluster of three primaries, each with one replica, that syncs every write.
nodes: { server: { count: 6 } }
binary: valkey-server
args: [valkey.conf]
peers: { each: "{ip}:{client_port}", separator: " " }
files:
  valkey.conf: |
    protected-mode no
    cluster-enabled yes
    cluster-node-timeout 1000
    appendonly yes
    appendfsync always
    save ""
    repl-diskless-sync-delay 0
setup:
  - { run: [sh, -c, "valkey-cli --cluster create {peers} --cluster-replicas 1 --cluster-yes"] }
  - { on: all, until: [sh, -c, "valkey-cli cluster info | grep -q state:ok && ! valkey-cli info replication | grep -q link_status:down"] }
failover: 5s
tolerates: 1
protocol: redis
