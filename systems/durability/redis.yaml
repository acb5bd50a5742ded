# yaml-language-server: $schema=../schema.json
format: 1
name: redis-aof
about: One Redis server that syncs every write, and often rewrites its append-only file.
binary: redis-server
install: { packages: [redis-server] }
args: [redis.conf]
params:
  appendfsync: [always, "no"]
ready: Ready to accept connections
files:
  redis.conf: |
    protected-mode no
    appendonly yes
    appendfsync {param.appendfsync}
    auto-aof-rewrite-min-size 1kb
setup: []
events:
  log-rewritten: Background AOF rewrite finished successfully
protocol: redis
