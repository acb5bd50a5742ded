# yaml-language-server: $schema=../schema.json
# The smallest scenario: a cluster, a workload and a duration. There are no faults, so every checker
# must pass.
#   squall run scenarios/tutorial/01-no-faults.yaml
format: 1
name: 01-no-faults
about: Three nodes, three clients, five seconds.
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 4, think: 20ms }
duration: 5s
