format: 1
name: tarantool
about: Grow-only sets on a full mesh of Tarantool instances.
binary: ./bin/tarantool
args: ["{system_dir}/server.lua", "{id}", "{ip}", "{client_port}", "{peer_port}", "{peers}", async]
ports: { client: 8080, peer: 3301 }
peers: { each: "{ip}:{peer_port}" }
files: { snap/: "", wal/: "" }
ready: serving clients
setup: []
restart: on-exit
fatal: ["F> (.*)"]
# A replica stops replicating after a disk error until an operator intervenes.
guarantees: { recovers_from_disk_errors: false }
# A node with damaged or missing files needs an operator too. The nodes use no UDP.
unsupported_faults: [wipe, disk-bitflip, disk-truncate, disk-misdirect, duplicate]
actions:
  checkpoint: { run: [sh, -c, 'read -r pid <tarantool.pid; kill -USR1 "$pid"'] }
protocol: http
http:
  fail: [503]
  set:
    read: GET /sets/{key}
    add: POST /sets/{key}
workload_options:
  set: { consistency: eventual }
