# One group of n3 lags while a shard moves, so the watches of one stream belong to two groups.
format: 1
name: create-overtakes-cancel
about: "A watch stream must confirm a cancellation before a later creation, even if different groups serve them."
seed: "8"
world_seed: 5304126110068485192
cluster: { nodes: 3, heartbeat: 50ms, election_timeout: 150ms..300ms, shards: 2, network: { latency: 100us..1ms } }
workloads:
  - { kv: { clients: 1, think: 100ms, seed: 4422501225806376336 } }
  - { watch: { clients: 20, duration: 50ms..100ms, progress: false, requests: all, seed: 4057915186421673801 } }
clients: { sticky: n3 }
duration: 3s
faults:
  - id: message-hold-1
    at: 200ms
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-1
    at: 239.907ms
    move-shard: { key: kv/1, seed: 4856216829874852672 }
  - id: message-hold-2
    at: 400ms
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-2
    at: 482.035ms
    move-shard: { key: kv/1, seed: 5588866147870826058 }
  - id: message-hold-3
    at: 600ms
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-3
    at: 719.562ms
    move-shard: { key: kv/1, seed: 8147446900338100346 }
  - id: message-hold-4
    at: 800ms
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-4
    at: 915.312ms
    move-shard: { key: kv/1, seed: 9104004558143593286 }
  - id: message-hold-5
    at: 1s
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-5
    at: 1163.755ms
    move-shard: { key: kv/1, seed: 184375492695718318 }
  - id: message-hold-6
    at: 1.2s
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-6
    at: 1381.534ms
    move-shard: { key: kv/1, seed: 6032316153151866876 }
  - id: message-hold-7
    at: 1.4s
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-7
    at: 1552.529ms
    move-shard: { key: kv/1, seed: 2436947367964392424 }
  - id: message-hold-8
    at: 1.6s
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-8
    at: 1711.389ms
    move-shard: { key: kv/1, seed: 4544831330920308351 }
  - id: message-hold-9
    at: 1.8s
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-9
    at: 1862.243ms
    move-shard: { key: kv/1, seed: 4073804727603889880 }
  - id: message-hold-10
    at: 2s
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-10
    at: 2084.513ms
    move-shard: { key: kv/1, seed: 6664318002029996384 }
  - id: message-hold-11
    at: 2.2s
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-11
    at: 2238.982ms
    move-shard: { key: kv/1, seed: 289238326658882159 }
  - id: message-hold-12
    at: 2.4s
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-12
    at: 2452.822ms
    move-shard: { key: kv/1, seed: 4410049332858885494 }
  - id: message-hold-13
    at: 2.6s
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-13
    at: 2662.467ms
    move-shard: { key: kv/1, seed: 7934728509310377622 }
  - id: message-hold-14
    at: 2.8s
    message: { hold: { request: Append, to: n3, count: 1, for: 190ms } }
  - id: move-shard-14
    at: 2841.676ms
    move-shard: { key: kv/1, seed: 4701602912118850672 }
liveness: { within: 20s }
