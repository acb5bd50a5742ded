format: 1
name: async-raft
about: Registers and sets on async-raft, with a synced journal and snapshots.
binary: ./server
args: ["{id}", "{peers}"]
ports: { client: 8080, peer: 9000 }
peers: { each: "{ip}" }
setup: []
leadership:
  leader: 'now Leader in term (?<term>\d+)'
  candidate: 'now Candidate in term (?<term>\d+)'
  follower: 'now (?:Follower|NonVoter) in term (?<term>\d+)'
events:
  snapshot-built: built a snapshot
  snapshot-installed: installed a snapshot
  log-truncated: truncating the log
fatal: ['^fatal: (.*)']
failover: 2s
# The server exits after a disk error. It cannot distinguish damaged data from a torn write, and uses no UDP.
guarantees: { recovers_from_disk_errors: false }
unsupported_faults: [wipe, disk-bitflip, disk-misdirect, disk-truncate, duplicate]
protocol: http
http:
  register:
    read: GET /kv/{key}
    write: PUT /kv/{key}
  set:
    read: GET /set/{key}
    add: POST /set/{key}
