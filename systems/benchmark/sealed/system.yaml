# yaml-language-server: $schema=../../schema.json
format: 1
name: benchmark-sealed
about: A primary-backup store with a view service and leases, in Go.
binary: ../bin/sealed
ports: { client: 8080 }
nodes:
  views: { count: 1, clients: false, args: [views, "{ip}:{client_port}"] }
  replica: { count: 3, args: [replica, "{ip}:{client_port}", "{views.ip}:{views.client_port}"] }
env: { BUG: "{param.bug}" }
ready: listening on
# The service exits after a disk error, and relies on the disk to keep synced data. Leases need a bounded clock rate.
restart: on-exit
unsupported_faults: [wipe, disk-bitflip, disk-truncate, disk-misdirect, duplicate, clock-leap]
protocol: http
http:
  fail: [503]
  register:
    read: GET /data/registers/{key}
    write: { method: POST, path: "/data/registers/{key}?op=put", form: { value: "{value}" } }
    cas: { method: POST, path: "/data/registers/{key}?op=swap", form: { expected: "{expected}", value: "{value}" } }
  set:
    read: GET /data/sets/{key}
    add: { method: POST, path: "/data/sets/{key}?op=add", form: { value: "{value}" } }
  counter:
    read: GET /data/counters/{key}
    increment: POST /data/counters/{key}?op=increment
params:
  bug:
    - none
    - backup-skips-sync
    - transfer-not-saved
    - view-rename-not-synced
    - journal-error-ignored
    - journal-replayed-twice
    - journal-cleared-first
    - long-record-ends-replay
    - restart-forgets-lease
    - spare-promoted
    - join-before-transfer
    - outdated-proposal-accepted
    - reply-before-backup-removed
    - applied-before-replication
    - longer-state-kept
    - repeated-update-applied
    - partial-write-rejected
    - rejected-writes-stay-queued
    - batch-shares-array
    - read-without-lock
    - handlers-share-operation
    - lease-on-wall-clock
    - lease-starts-at-response
    - lease-without-margin
    - failure-detector-on-wall-clock
