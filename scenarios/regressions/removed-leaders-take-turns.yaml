format: 1
name: removed-leaders-take-turns
about: Two members that group 0 has removed must not pass the leadership of another group back and forth.
seed: "7016"
world_seed: 4908784506200421686
cluster: { snapshot_every: 200, shards: 3, network: { latency: 10ms..30ms } }
workloads:
  - { shard: { think: 10ms..60ms, seed: 605508048308673988 } }
duration: 15s
faults:
  - id: shrink-1
    at: 258.42ms
    shrink: { target: leader }
  - id: shrink-2
    at: 632.885ms
    shrink: { target: leader }
  - id: shrink-4
    at: 1160.694ms
    shrink: { target: n1 }
  - id: pause-1
    at: 1659.185ms
    pause: { target: [n3, n5], for: 2300.299ms }
  - id: shrink-5
    at: 1879.774ms
    shrink: { target: leader }
  - id: replace-1
    at: 2569.498ms
    replace: { target: leader }
  - id: replace-2
    at: 3410.505ms
    replace: { target: n5 }
  - id: shrink-8
    at: 3540.537ms
    shrink: { target: leader }
  - id: pause-2
    at: 4213.892ms
    pause: { target: leader, for: 1934.546ms }
  - id: shrink-9
    at: 4444.846ms
    shrink: { target: n2 }
  - id: shrink-11
    at: 5136.609ms
    shrink: { target: leader }
  - id: shrink-12
    at: 6059.661ms
    shrink: { target: n4 }
  - id: pause-3
    at: 6149.438ms
    pause: { target: c7, for: 2898.056ms }
  - id: move-shard-3
    at: 6476.776ms
    move-shard: { seed: 4489250274267960029 }
  - id: shrink-13
    at: 6896.118ms
    shrink: { target: n5 }
  - id: shrink-14
    at: 7201.751ms
    shrink: { target: leader }
  - id: replace-4
    at: 7828.707ms
    replace: { target: n5 }
  - id: shrink-15
    at: 8197.215ms
    shrink: { target: n1 }
  - id: pause-4
    at: 9048.494ms
    pause: { target: c4, for: 2601.508ms }
  - id: shrink-16
    at: 9064.267ms
    shrink: { target: n2 }
  - id: replace-5
    at: 9935.8ms
    replace: { target: { follower: 2 } }
  - id: move-shard-4
    at: 10362.799ms
    move-shard: { seed: 6718721277805195976 }
  - id: shrink-18
    at: 10392.978ms
    shrink: { target: leader }
  - id: pause-5
    at: 11651.002ms
    pause: { target: c1, for: 1126.73ms }
  - id: move-shard-5
    at: 12065.31ms
    move-shard: { seed: 6810467520340006253 }
  - id: shrink-21
    at: 12420.868ms
    shrink: { target: leader }
  - id: shrink-22
    at: 12760.976ms
    shrink: { target: n3 }
  - id: replace-6
    at: 13524.745ms
    replace: { target: leader }
  - id: pause-6
    at: 14112.96ms
    pause: { target: [n1, n2, n3, n4, n5], for: 2023.826ms }
  - id: move-shard-6
    at: 14515.449ms
    move-shard: { seed: 3957245909695571130 }
  - id: shrink-25
    at: 14689.022ms
    shrink: { target: n1 }
liveness: { within: 20s }
