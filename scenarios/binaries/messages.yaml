# squall sweep scenarios/binaries/messages.yaml --system systems/etcd.yaml
format: 1
name: binaries-messages
about: Requests and responses of peers and clients are lost, delayed or held.
cluster: { nodes: 3, election_timeout: 500ms }
workloads:
  - register: { clients: 3, keys: 3, think: 50ms..150ms }
duration: 8s
swarm:
  pick: 2..3
  kinds: [message-drop, message-delay, message-hold, message-duplicate]
  fault_free: 0%
liveness: { within: 20s }
