# A shard moved with its cached responses, but without the sessions' acknowledged sequence numbers.
format: 1
name: late-duplicate-after-a-move
about: "A shard's new group must reject a duplicate of a request that the client has acknowledged."
seed: "0"
world_seed: 6015368778505196800
cluster: { nodes: 3, shards: 2 }
workloads:
  - { session: { clients: 2, think: 10ms..40ms, requests: all, seed: 321737830704309947 } }
duration: 4s
faults:
  - id: move-shard-1
    at: 214.838ms
    move-shard: { seed: 2504921401831916022 }
  - id: move-shard-2
    at: 487.598ms
    move-shard: { seed: 3866538012863797518 }
  - id: move-shard-3
    at: 697.928ms
    move-shard: { seed: 693629642308208120 }
  - id: move-shard-4
    at: 949.587ms
    move-shard: { seed: 4109314498378027213 }
  - id: move-shard-5
    at: 1159.616ms
    move-shard: { seed: 5903317513077326033 }
  - id: move-shard-6
    at: 1435.413ms
    move-shard: { seed: 7548584485328836129 }
  - id: move-shard-7
    at: 1775.797ms
    move-shard: { seed: 1032363899165935984 }
  - id: move-shard-8
    at: 2052.163ms
    move-shard: { seed: 4198939272845929077 }
  - id: move-shard-9
    at: 2314.093ms
    move-shard: { seed: 8399401079536513014 }
  - id: move-shard-10
    at: 2667.204ms
    move-shard: { seed: 778754516692773464 }
  - id: move-shard-11
    at: 3016.622ms
    move-shard: { seed: 5989324123086771953 }
  - id: move-shard-12
    at: 3403.703ms
    move-shard: { seed: 6583759554524809254 }
  - id: move-shard-13
    at: 3611.766ms
    move-shard: { seed: 2122118319269335863 }
  - id: move-shard-14
    at: 3870.726ms
    move-shard: { seed: 5994451141185787239 }
