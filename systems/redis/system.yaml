# yaml-language-server: $schema=../schema.json
format: 1
name: redis
about: A Redis primary, two replicas and three sentinels, unmodified.
binary: redis-server
install: { packages: [redis-server] }
args: [redis.conf]
ready: Ready to accept connections
files:
  # Every write is synced before it is acknowledged, and a child process saves a snapshot every 2 s.
  common.conf: |
    bind {ip}
    protected-mode no
    appendonly yes
    appendfsync always
    save 2 1
    repl-diskless-sync-delay 0
nodes:
  # These are the roles at the start. A failover changes the primary, so clients start at a sentinel.
  primary:
    count: 1
    clients: false
    files:
      redis.conf: |
        include common.conf
  replica:
    count: 2
    clients: false
    files:
      redis.conf: |
        include common.conf
        replicaof {primary.ip} 6379
  sentinel:
    count: 3
    # A sentinel looks for replicas only every 10 s, so it starts once both have connected.
    prepare: { until: [sh, -c, "redis-cli -h {primary.ip} info replication | grep connected_slaves:2"] }
    args: [sentinel.conf, --sentinel]
    ports: { client: 26379 }
    ready: Sentinel ID is
    files:
      sentinel.conf: |
        bind {ip}
        sentinel monitor main {primary.ip} 6379 2
        sentinel down-after-milliseconds main 1000
        sentinel failover-timeout main 2000
setup:
  - { on: replica, until: [sh, -c, "redis-cli -h {ip} info replication | grep master_link_status:up"] }
  - { on: sentinel, until: [sh, -c, "redis-cli -h {ip} -p 26379 info sentinel | grep slaves=2,sentinels=3"] }
events:
  background-save: Background saving terminated with success
  promoted-to-primary: MASTER MODE enabled
  failover: \+switch-master
protocol: redis
