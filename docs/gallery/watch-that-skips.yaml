# A watch resumed one revision too late and missed an event.
# Messages: 1.5s..1.7s
format: 1
name: watch-that-skips
about: A resumed watch starts one revision too late.
seed: "0"
world_seed: 6015368778505196800
bugs: [watch-resume-off-by-one]
cluster: { nodes: 3 }
workloads:
  - { kv: { clients: 2, keys: 2, think: 20ms..40ms, seed: 8021412430405416736 } }
  - { watch: { clients: 1, duration: 200ms..500ms, seed: 4553493819721789750 } }
duration: 2s
expect: { violation: watch, within_seeds: 100 }
