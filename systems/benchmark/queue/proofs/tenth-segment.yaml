format: 1
name: tenth-segment
about: The process restarts while segments 9 and 10 exist.
workloads:
  - queue: { clients: 5, keys: 16, think: 1ms }
duration: 9s
faults:
  - when: { event: opening, count: 10, after: 100ms }
    restart: { target: all }
