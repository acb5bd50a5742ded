# Fails with valkey.yaml, as redis/redis issue 15136 describes: no node knows where the others are.
format: 1
name: stores-new-addresses
about: All nodes restart at once, and return with new addresses.
system: generic
workloads:
  - register: { clients: 2, think: 200ms }
duration: 3s
faults:
  - { at: 1s, restart: { target: all, address: new } }
