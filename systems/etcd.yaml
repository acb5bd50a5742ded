# yaml-language-server: $schema=schema.json
format: 1
name: etcd
about: etcd 3.4 or 3.5, unmodified.
binary: etcd
install: { packages: [etcd-server] }
protocol: etcd
args:
  - --name={name}
  - --data-dir={data_dir}/etcd
  - --listen-client-urls=http://{ip}:{client_port}
  - --advertise-client-urls=http://{ip}:{client_port}
  - --listen-peer-urls=http://{ip}:{peer_port}
  - --initial-advertise-peer-urls=http://{ip}:{peer_port}
  - --initial-cluster={peers}
  - --initial-cluster-state={cluster_state}
  - --heartbeat-interval={heartbeat_ms}
  - --election-timeout={election_timeout_ms}
  - --snapshot-count={snapshot_every}
  - --pre-vote={pre_vote}
  # Squall's clients ping a silent node every second, and etcd's default limit is every 5 s.
  - --grpc-keepalive-min-time=100ms
  - --backend-batch-limit={param.backend_batch_limit}
  - --experimental-compaction-batch-limit={param.compaction_batch_limit}
params:
  backend_batch_limit: { vary: [10000, 1, 10] }
  compaction_batch_limit: { vary: [1000, 10] }
min_election_heartbeats: 5
# A new member waits 1 s for each peer that listens but is still starting.
stagger: 150ms
ready: ready to serve client requests
leadership:
  leader: 'became leader at term (?<term>\d+)'
  candidate: 'became candidate at term (?<term>\d+)'
  follower: 'became follower at term (?<term>\d+)'
fatal:
  - '^\{"level":"fatal".*?"msg":"([^"]*)"(?:.*?"error":"([^"]*)")?'
  - '^\S+ \S+ C \| (.*)'
events:
  snapshot-built: saved snapshot
  snapshot-installed: applied snapshot|finished applying incoming snapshot
  log-truncated: found conflict at index
  # These narrow the entries of etcd.known-failures.yaml. Only 3.4 logs a rejected transaction.
  conf-change-ignored: ignoring conf change|ignored since pending unapplied configuration
  txn-rejected: 'failed to apply request.*request_(?:put|delete_range).*mvcc: required revision'
  version-3-4: 'etcd Version: 3\.4\.'
  version-3-5: '"etcd-version":"3\.5\.'
# Only an election after a fault tests these, and some scenarios cause none.
invariants:
  one-leader-per-term: { from: leader, unique: term, required: false }
  # A node prints a term before it saves it, so a restart may undo one.
  terms-grow:
    # Reports draw the nodes' logs from the other groups.
    matches:
      - 'became (?:leader|candidate|follower) at term (?<term>\d+)'
      - '\[logterm: (?<entry_term>\d+), index: (?<index>\d+)[^\]]*\] (?:sent|cast|rejected) Msg\w*Vote .* at term (?<term>\d+)'
      - 'term: (?<term>\d+), commit: (?<commit>\d+), applied: \d+, lastindex: (?<index>\d+), lastterm: (?<entry_term>\d+)'
    never_decreases: term
    required: false
  same-leader:
    matches: '(?:elected leader|changed leader from \w+ to) (?<leader>\w+) at term (?<term>\d+)'
    agree: leader
    per: term
    # A single node has no other to agree with.
    required: false
