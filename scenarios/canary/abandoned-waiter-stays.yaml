# A cancelled Lock or Campaign call leaves its key in the queue, where it blocks later callers until
# its lease ends.
format: 1
name: abandoned-waiter-stays
about: Clients abandon Lock calls while they wait.
bugs: [abandoned-waiter-stays]
cluster: { nodes: 3 }
workloads:
  - lock: { clients: 6, requests: all }
duration: 8s
expect: { violation: mutual-exclusion, within_seeds: 100 }
