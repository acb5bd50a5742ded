# yaml-language-server: $schema=../schema.json
format: 1
name: mongodb
about: A MongoDB 7.0 replica set. Debian has no server package, so put conda-forge's `mongod` on PATH.
binary: mongod
install: { packages: [python3-pymongo] }
args:
  - --replSet=rs
  - --bind_ip_all
  - --dbpath=/data/db
  - --setParameter=shutdownTimeoutMillisForSignaledShutdown=100
  # Small files and no diagnostics make runs cheaper.
  - --oplogSize=50
  - --wiredTigerCacheSizeGB=0.25
  - --wiredTigerEngineConfigString=log=(file_max=1MB,prealloc=false),eviction=(threads_min=1,threads_max=1),session_max=500
  - --setParameter=diagnosticDataCollectionEnabled=false
params:
  write_concern: [majority, "1"]
ports: { client: 27017 }
peers: { each: "{name}" }
files: { db/: "" }
ready: Waiting for connections
setup:
  - { on: n1, run: [./admin.py, initiate, "{peers}"] }
  - { on: leader, run: [./admin.py, create-collection, "{peers}"] }
actions:
  step-down: { on: leader, run: [./admin.py, step-down, "{peers}"], timeout: 5s }
checks:
  matches-primary: { on: all, until: [./admin.py, compare, "{peers}"] }
leadership: { leader: Transition to primary complete, follower: '"newState":"SECONDARY","oldState"' }
events: { rollback: '"newState":"ROLLBACK","oldState"' }
fatal: ['"s":"F".*"msg":(.*)']
failover: 2s
unsupported_faults: [duplicate]
protocol: json-lines
client:
  binary: ./client.py
  workloads: [register, set]
  env: { WRITE_CONCERN: "{param.write_concern}" }
