format: 1
name: sealed-g
about: Registers and sets on a Paxos library, with a synced log.
binary: ./server
args: ["{id}", "{peers}"]
ports: { client: 8080, peer: 7000 }
peers: { each: "{ip}" }
setup: []
leadership:
  leader: leading with ballot
  follower: following node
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
