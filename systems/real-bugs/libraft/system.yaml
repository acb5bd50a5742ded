format: 1
name: libraft
about: Registers and sets on libraft, with its synced log and snapshots.
binary: ./server
args: ["{id}", "{peers}"]
ports: { client: 8080 }
peers: { each: "{ip}" }
files: { raft/: "" }
setup: []
leadership:
  leader: 'now leader in term (?<term>\d+)'
  candidate: now candidate
  follower: now follower
events:
  snapshot-built: taking a snapshot
  snapshot-installed: installed a snapshot
fatal: ['^fatal: (.*)']
failover: 2s
# A node with damaged or missing files needs an operator. The nodes use no UDP.
unsupported_faults: [wipe, disk-bitflip, disk-truncate, disk-misdirect, duplicate]
protocol: http
http:
  register:
    read: GET /kv/{key}
    write: PUT /kv/{key}
  set:
    read: GET /set/{key}
    add: POST /set/{key}
