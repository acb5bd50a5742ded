# Model-written and model-labelled. ../README.md describes the keys.
nodes: 1
bugs:
  - name: torn-tail-is-fatal
    class: storage
    about: A database whose last command is incomplete cannot be opened.
    report: https://github.com/tidwall/buntdb/issues/71
    version: 1.1.7
    proof: proofs/torn-append.yaml
    seed: 1
    signature:
      fingerprint: '^no-panic/refusal/'
      text: ['cannot open the database: (unexpected )?EOF']
      not_text:
        # The same error can follow a partial write in the middle of the file, or a shrink, which does not sync its output.
        - 'stderr\| .*failed: write data\.db.*\n(?:(?!.*node-ready).*\n)*?.*cannot open the database: .*EOF'
        - &lost-shrink 'write data\.db\.tmp.*: (lost|torn) at'
  - name: partial-write-kept
    class: storage
    about: A failed write leaves part of a command in the file, and later commands follow it, so the database cannot be opened again.
    report: https://github.com/tidwall/buntdb/issues/72
    version: 1.1.7
    proof: proofs/full-disk.yaml
    seed: 0
    signature:
      fingerprint: '^no-panic/refusal/'
      # A write failed since the database was last opened.
      text: ['stderr\| .*failed: write data\.db.*\n(?:(?!.*node-ready).*\n)*?.*cannot open the database: invalid database']
      not_text: [*lost-shrink]
