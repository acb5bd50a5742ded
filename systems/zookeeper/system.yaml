# yaml-language-server: $schema=../schema.json
format: 1
name: zookeeper
about: A ZooKeeper ensemble.
binary: java
install: { packages: [zookeeper, python3-kazoo] }
args:
  # A small heap, one compiler and no performance counters make runs cheaper.
  - -Xmx64m
  - -XX:+UseSerialGC
  - -XX:TieredStopAtLevel=1
  - -XX:-UsePerfData
  - -cp
  - /usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar
  - org.apache.zookeeper.server.quorum.QuorumPeerMain
  - zoo.cfg
params:
  # A server serves reads from its own copy, which is certain to be current only after the session's own write.
  reads: [after-write, local]
  snap_count: { vary: [100000, 50] }
  max_batch_size: { vary: [1000, 2] }
ports: { client: 2181 }
peers: { each: "server.{id}={name}:2888:3888", separator: "\n" }
files:
  db/myid: "{id}"
  zoo.cfg: |
    dataDir=/data/db
    clientPort={client_port}
    {peers}
    tickTime=200
    initLimit=10
    syncLimit=5
    cnxTimeout=1000
    fastleader.maxNotificationInterval=1000
    preAllocSize=64
    snapCount={param.snap_count}
    maxBatchSize={param.max_batch_size}
    admin.enableServer=false
    metricsProvider.className=org.apache.zookeeper.metrics.impl.NullMetricsProvider
ready: "Peer state changed: (leading|following) - broadcast"
# The ensemble forms by itself.
setup: []
leadership:
  leader: "Peer state changed: leading - broadcast"
  follower: "Peer state changed: following - broadcast"
  candidate: "Peer state changed: looking"
invariants:
  # The upper half of a zxid is the epoch, which a leader has saved before it prints this line.
  one-leader-per-epoch:
    matches: &established 'Have quorum of supporters.* zxid: (?<zxid>0x[0-9a-f]+)'
    unique: zxid
    # Some scenarios cause no election.
    required: false
  epochs-grow: { matches: *established, never_decreases: zxid, across_restarts: true, required: false }
  same-data:
    matches: 'highest zxid is (?<zxid>0x[1-9a-f][0-9a-f]*), digest is (?<digest>\d+)'
    agree: digest
    per: zxid
    # Only a node that restarts prints this line.
    required: false
events: { new-log: Creating new log file }
failover: 2s
unsupported_faults: [duplicate]
protocol: json-lines
client:
  binary: ./client.py
  workloads: [register, set]
  env: { READS: "{param.reads}" }
