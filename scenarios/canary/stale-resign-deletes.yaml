# The Election API's Resign call ignores the leader key's revision, so a key from an earlier
# campaign ends a later campaign with the same lease.
format: 1
name: stale-resign-deletes
about: Clients campaign repeatedly with one lease, and resign with old leader keys.
bugs: [stale-resign-deletes]
cluster: { nodes: 3 }
workloads:
  - election: { clients: 6, requests: all }
duration: 8s
expect: { violation: mutual-exclusion, within_seeds: 100 }
