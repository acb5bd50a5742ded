format: 1
name: rocksdb
about: Registers, sets and counters in RocksDB.
binary: ./bin/server
args: ["{client_port}"]
ports: { client: 8080 }
ready: serving clients
restart: on-exit
fatal: ["cannot open the database: (.*)"]
# After most disk errors, the database is read-only until it is reopened.
guarantees: { recovers_from_disk_errors: false }
# `current-manifest-deleted` needs a file system that stays writable after a failed sync of a directory, unlike the ext4 model.
disk: { atomic_sectors: false }
# There is only one copy of the data, and no UDP.
unsupported_faults: [wipe, disk-bitflip, disk-truncate, disk-misdirect, duplicate]
actions:
  flush: { run: [sh, -c, 'read -r pid </tmp/server.pid; kill -USR1 "$pid"'] }
  compact: { run: [sh, -c, 'read -r pid </tmp/server.pid; kill -USR2 "$pid"'] }
protocol: http
http:
  register:
    read: GET /registers/{key}
    write: PUT /registers/{key}
    delete: DELETE /registers/{key}
  set:
    read: GET /sets/{key}
    add: POST /sets/{key}
  counter:
    read: GET /counters/{key}
    increment: POST /counters/{key}
