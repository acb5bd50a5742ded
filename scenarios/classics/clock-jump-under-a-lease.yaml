# yaml-language-server: $schema=../schema.json
# NTP or an operator steps the wall clocks while clients hold leases. Leases that expire by the wall
# clock then expire early. TiKV, JRaft and etcd have all had to handle this.
format: 1
name: clock-jump-under-a-lease
about: The wall clocks of all nodes jump while leases are renewed.
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 4, ttl: 3 }
duration: 8s
faults:
  - every: 1s..2s
    clock: { jump: { target: all, by: -10s..10s } }
liveness: { within: 10s }
sensitivity: { with: { bugs: [lease-by-wall-clock] }, violation: lease, within_seeds: 20 }
