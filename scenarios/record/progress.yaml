# For `squall record` against a real etcd. Watches start at a past revision and immediately request
# progress. Up to 3.5.7, etcd responds with the store's revision while the watch is still catching
# up, and sends older events afterwards (etcd #15220). The `watch` checker detects this.
format: 1
name: progress
about: Watches request progress while they catch up and other clients write.
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 4, think: 1ms..5ms }
  - watch: { clients: 6, progress: true }
duration: 6s
liveness: { within: 10s }
