# Describes how Squall starts your service and sends requests to it.
# Every key is explained in docs/reference/system-file.md of Squall's manual.
format: 1
# The scenarios repeat this name as `system_file`, so that they run on nothing else.
name: @NAME@

# Each node runs this command in /data, its own simulated disk. The service must listen on
# 0.0.0.0 or {ip}. Other placeholders include {name}, {id}, {client_port} and {peers}.
binary: @BINARY@
args: @ARGS@
@MOUNTS@@ENV@
# files: { config.toml: "listen = '0.0.0.0:{client_port}'" }
ports: { client: @PORT@ }
# peers: { each: "{name}:{client_port}", separator: "," }
@NODES@
# Settings that the search draws, with the default first. Small batches and thresholds make rare
# code run often. Pass each to the service as {param.NAME}, in `args`, `env` or `files`.
# params: { batch_size: { vary: [1000, 1, 8] }, segment_bytes: { vary: [67108864, 4096] } }

# A scenario starts once these steps are done and all nodes are ready (see docs/reference/system-file.md#commands-on-nodes).
# A step is a command such as `{ on: n1, run: [./create-tables.sh] }`.
setup: []
# prepare: { run: [./init-data-dir.sh] }

# What the service guarantees, with the defaults. Write `recovers_from_disk_errors: false` if it
# needs a restart after a disk error by design, and `durable: false` for a cache that `commands` test.
# guarantees: { durable: true, recovers_from_disk_errors: true, graceful_restarts: false }

# The line that a node prints when it wins an election. Without it, Squall looks for that line and watches
# the traffic, but only to aim faults (see docs/reference/system-file.md#the-inferred-leader).
# leadership: { leader: 'leader in term (?<term>\d+)' }

# Rules for the values that nodes print, or return to a status request (see docs/reference/invariants.md).
# invariants:
#   one-leader: { matches: 'leader in term (?<term>\d+)', unique: term }
#   commits-grow: { matches: 'committed (?<index>\d+)', never_decreases: index }
#   same-state: { get: /status, matches: 'index=(?<index>\d+) hash=(?<hash>\w+)', agree: hash, per: index }

# How a job from `squall night init` gets your service onto a new machine.
# install: { packages: [libssl-dev], run: [make] }

# The date on which every run starts. TLS certificates must be valid on it, so it is the day
# after this file was written.
date: @DATE@

@CLIENTS@
