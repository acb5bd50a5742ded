# yaml-language-server: $schema=../../schema.json
format: 1
name: benchmark-raft
about: A key-value store on Raft, in Rust.
binary: ../bin/raft
args: ["{index}", "{ip}:{client_port}", "{peers}"]
ports: { client: 8080, peer: 8081 }
peers: { each: "{ip}:{peer_port}" }
env: { BUG: "{param.bug}" }
ready: listening on
# The service exits after a disk error, and relies on the disk to keep synced data.
restart: on-exit
unsupported_faults: [wipe, disk-bitflip, disk-truncate, disk-misdirect, duplicate]
# Only an election after a fault tests these, and some proofs cause none.
invariants:
  one-leader-per-term: { matches: '^leader in term (?<term>\d+)', unique: term, required: false }
  terms-grow: { matches: '^(?:leader|candidate|follower) in term (?<term>\d+)', never_decreases: term, required: false }
  # Only a leader has saved its term before it prints it.
  terms-survive: { matches: '^leader in term (?<term>\d+)', never_decreases: term, across_restarts: true, required: false }
protocol: http
http:
  fail: [503]
  register:
    read: GET /registers/{key}
    write: PUT /registers/{key}
    cas: { method: PATCH, path: "/registers/{key}", body: "{expected} {value}" }
  set:
    read: GET /sets/{key}
    add: POST /sets/{key}
params:
  bug:
    - none
    - follower-skips-sync
    - leader-counts-unsynced-entries
    - snapshot-not-synced
    - vote-not-saved
    - installed-snapshot-not-saved
    - log-purged-before-snapshot
    - torn-tail-is-fatal
    - vote-rewritten-in-place
    - replay-keeps-replaced-entries
    - read-without-quorum
    - read-before-first-commit
    - vote-compares-only-length
    - late-vote-counted
    - proposal-matched-by-index
    - follower-commits-unmatched-entries
    - retry-gets-new-sequence
    - last-attempt-decides-outcome
    - connection-reused-after-timeout
    - snapshot-omits-sessions
    - compare-outside-log
    - snapshot-index-read-later
    - proposal-index-read-later
    - election-timer-on-wall-clock
    - negative-latency-panics
    - session-ids-from-clock
