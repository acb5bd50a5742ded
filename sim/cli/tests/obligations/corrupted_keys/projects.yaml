# Projects that pass, and that use every key which names or selects something. Each document has a
# scenario, and a system file unless it is for the built-in cluster. The test adds `format`, and a `name`.
#
# A name that a project chooses must not be a key of the schemas.
system:
  binary: ./register
  ports: { client: 80 }
  leadership: { leader: leading, candidate: standing }
  exam: [quorum]
  protocol: http
  http:
    setup: [PUT /hello]
    register:
      read:
        method: GET
        path: /json/{key}
        value: { pointer: /value, regex: '(.+)' }
        ok: [{ status: 200, body: value }]
      write: PUT /put/{key}/{value}
      cas: PUT /cas/{key}/{expected}/{value}
      delete: PUT /delete/{key}
scenario:
  cluster: { nodes: 1 }
  clients: { sticky: n1 }
  sometimes: [election-started]
  faults: [{ at: 500ms, pause: { target: leader, for: 10ms } }]
  duration: 1s
  workloads: [register: { clients: 1, keys: 1, think: 5ms, value_size: 0, mix: { read: 2, write: 1, cas: 1, delete: 1 } }]
---
system:
  binary: ./register
  ports: { client: 80 }
  protocol: http
  http:
    set: { add: 'PUT /add/{key}/{value}', read: { method: GET, path: '/get/{key}', value: { header: X-Result } } }
    counter: { increment: 'PUT /increment/{key}', read: 'GET /get/{key}' }
    queue: { enqueue: 'PUT /add/{key}/{value}', dequeue: 'PUT /pop/{key}' }
    list-append: { append: 'PUT /add/{key}/{value}', read: 'GET /get/{key}' }
    lock:
      acquire: { method: PUT, path: '/lock/{key}/{owner}', token: { pointer: /token } }
      release: PUT /unlock/{key}/{owner}
    bank: { transfer: 'PUT /move/{key}/{from}/{to}/{amount}', read: 'GET /balances/{key}' }
scenario:
  cluster: { nodes: 1 }
  duration: 1s
  allow_untested: [isolation-untested]
  workloads:
    - set: { clients: 1, keys: 1, think: 50ms }
    - counter: { clients: 1, keys: 1, think: 50ms }
    - queue: { clients: 1, keys: 1, think: 50ms }
    - list-append: { clients: 1, keys: 1, think: 50ms, max_steps: 1 }
    - lock: { clients: 1, keys: 1, think: 50ms, hold: 10ms }
    - bank: { clients: 1, keys: 1, accounts: 2, think: 50ms }
---
system:
  binary: ./register
  ports: { client: 80 }
  user: '1000'
  groups: ['1001']
  workdir: /data
  stop: { signal: SIGTERM }
  volumes: { /data/copy: { from: templates } }
  nodes: { front: { count: 1 }, back: { clients: false } }
  membership: { role: back, add: { run: ['true'] } }
  exam: [quorum]
  protocol: http
  http:
    set: { add: 'PUT /add/{key}/{value}', read: 'GET /get/{key}' }
    lock: { acquire: 'PUT /lock/{key}/{owner}', release: 'PUT /unlock/{key}/{owner}' }
scenario:
  cluster: { nodes: 2 }
  duration: 1s
  workloads: [set: { clients: 1, keys: 1, think: 50ms }, lock: { clients: 1, keys: 1, think: 50ms, hold: 10ms }]
  faults: [{ at: 100ms, grow: {} }]
---
system:
  binary: ./register
  ports: { client: 80 }
  protocol: json-lines
  client: { binary: ./client.sh, workloads: [counter] }
scenario:
  cluster: { nodes: 1 }
  duration: 300ms
  workloads: [counter: { clients: 1, keys: 1, think: 50ms }]
---
system:
  name: stack
  binary: ./register
  ports: { client: 80 }
  ready: listening
  leadership: { leader: 'leading at term (?<term>\d+)', follower: 'following at term (?<term>\d+)' }
  events: { saved: 'stored \d' }
  date: 2026-02-02
  mounts: { /opt/source: register.c }
  files: { copy: { from: register.c } }
  params: { size: [small] }
  args: ['{param.size}']
  prepare: { run: ['true'] }
  setup: [{ on: n1, until: ['true'], timeout: 1s }]
  checks: { sound: { on: front, run: ['true'] } }
  actions: { tidy: { on: front, run: ['true'] } }
  exam: [quorum]
  guarantees: { graceful_restarts: [back] }
  upgrade: { binary: ./register }
  nodes:
    front: { count: 1 }
    back:
      count: 2
      clients: false
      binary: ./register
      ready: listening
      events: { joined: following }
      mounts: { /opt/other: register.c }
  invariants:
    grows: { matches: 'stored (?<n>\d+)', never_decreases: n, on: front }
    one-writer: { matches: 'stored (?<n>\d+)', unique: n }
    one-term: { from: follower, agree: term, on: back }
    one-version: { get: /status, port: client, every: 100ms, matches: '(?<what>version)=(?<v>\d)', agree: v, per: what }
    answers: { send: "GET /status HTTP/1.1\r\n\r\n", every: 100ms, matches: 'writes=(?<n>\d+)', never_decreases: n, on: front }
  protocol: http
  http: { register: { read: 'GET /get/{key}', write: 'PUT /put/{key}/{value}' } }
scenario:
  system_file: stack
  params: { size: small }
  duration: 600ms
  workloads: [register: { clients: 1, keys: 1, think: 50ms, value_size: 0 }]
  sometimes: [saved, joined]
  faults:
    - { at: 100ms, action: { name: tidy } }
    - { at: 200ms, restart: { target: { role: back } } }
---
system:
  binary: ./register
  ports: { client: 80 }
  ready: listening
  nodes: { front: { count: 1 }, back: { count: 2, clients: false, tolerates: 0 } }
  actions: { tidy: { run: ['true'] } }
  exam: [quorum]
  protocol: http
  http: { register: { read: 'GET /get/{key}', write: 'PUT /put/{key}/{value}' } }
scenario:
  duration: 1s
  allow_data_loss: true
  allow_untested: [error-level-skipped]
  workloads: [register: { clients: 2, keys: 1, think: 30ms, value_size: 0 }]
  sometimes: [{ event: after-write, path: journal }, { event: reached, message: stored }]
  never:
    - { event: after-unsynced-send, path: journal, on: n1 }
    - { event: sent, request: GET /get/*, to: n1, at_most: 1000, within: 0s..1s }
  faults:
    - { when: { event: after-sync, path: journal, follows: write journal, on: n1, count: 2 }, as: first, pause: { target: subject, for: 10ms } }
    - { when: { event: sent, response: GET /get/*, count: 3 }, pause: { target: { as: first }, process: worker, for: 10ms } }
    - { at: 200ms, message: { delay: { request: PUT /put/**, from: c1, to: n1, by: 5ms, for: 300ms } } }
    - { at: 300ms, kill: { target: { role: front }, process: { matches: worker, nth: 1 } } }
    - { at: 300ms, kill: { target: n3, process: worker } }
    - { when: { event: after-write, on: { as: first }, count: 5 }, pause: { target: n1, for: 1ms } }
    - { at: 300ms, stop: { target: n2, process: worker } }
    - { at: 400ms, disk: { bitflip: { target: n2, files: journal, restart_after: 10ms } } }
    - { at: 500ms, preempt: { target: n1, functions: serve, for: 300ms } }
    - { at: 700ms, partition: { cut: [[n1, c1]], for: 50ms } }
---
system:
  binary: ./register
  ports: { client: 80 }
  params: { size: [small] }
  args: ['{param.size}']
  actions: { tidy: { run: ['true'] } }
  exam: [quorum]
  protocol: http
  http: { register: { read: 'GET /get/{key}', write: 'PUT /put/{key}/{value}' } }
scenario:
  cluster: { nodes: 1 }
  duration: 5s
  workloads: [register: { clients: 1, keys: 1, think: 100ms, value_size: 0 }]
  swarm: { kinds: [pause, action], processes: [worker], params: [size] }
---
system:
  binary: ./register
  ports: { client: 80 }
  templates: templates
  commands:
    greet: { run: [./templates/greet.sh], workdir: templates, mounts: { /opt/source: register.c } }
scenario:
  cluster: { nodes: 1 }
  duration: 300ms
  workloads: [commands: { clients: 1, think: 100ms, template: first }]
---
scenario:
  system: etcd
  cluster: { nodes: 3 }
  workloads: [kv: { clients: 1, keys: 1, think: 100ms }, watch: { clients: 1, prefix: kv/ }]
  steps:
    - when: write-acknowledged
    - { id: slow, delay: { target: n2, by: 1ms } }
    - send: { op: write, through: n1 }
    - { after: 300ms, end: slow }
    - partition: { isolate: n2, for: 300ms }
    - partition: { groups: [[n1, n2], [n3]], for: 300ms }
    - after: 1s
    - rolling-restart: { order: [n2], down: 10ms }
    - transfer-leader: { to: n3 }
