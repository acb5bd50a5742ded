# The greeting service shares state between requests, so it may greet the wrong caller.
format: 1
name: greets-another
about: Several clients send hello requests concurrently. No fault is needed.
bugs: [greets-another]
cluster: { nodes: 3 }
workloads:
  - hello: { clients: 6, rate: 100/s }
duration: 3s
liveness: { within: 10s }
expect: { violation: greeting, within_seeds: 100 }
