# Model-written and model-labelled. ../README.md describes the keys.
nodes: 1
bugs:
  - name: zero-tail-is-fatal
    class: storage
    about: If a power loss leaves zeros at the end of the append-only file, the server does not start, despite `aof-load-truncated`.
    report: https://github.com/redis/redis/issues/5177
    version: 7.2.11
    proof: proofs/slow-sync.yaml
    seed: 5
    signature:
      fingerprint: '^no-panic/refusal/'
      text: ['Bad file format reading the append only file \S+\.incr\.aof', 'loses unsynced data: .*\.incr\.aof']
      # A failed sync can leave zeros in the middle of the file.
      not_text: ["Can't persist AOF for fsync error"]
