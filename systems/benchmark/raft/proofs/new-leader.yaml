format: 1
name: new-leader
about: Reads reach a new leader before its first commit.
cluster: { nodes: 3, disk: { sync: 30ms } }
clients: { retries: 0, sticky: each }
workloads:
  - set: { clients: 6, keys: 1, think: 30ms, mix: { add: 1, read: 4 } }
duration: 3s
faults:
  - at: 1500ms
    restart: { target: all }
