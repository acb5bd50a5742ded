# Model-written and model-labelled. ../README.md describes the keys.
nodes: 1
bugs:
  - name: manifest-not-synced
    class: storage
    about: Opening switches to a new manifest without syncing it, so a power loss leaves a database that cannot be opened.
    report: https://github.com/syndtr/goleveldb/pull/351
    version: 20200815
    proof: proofs/crash-after-open.yaml
    seed: 0
    signature:
      fingerprint: '^no-panic/refusal/'
      # This field is in the first record of a manifest.
      text: ['manifest corrupted \(field .comparer.\): missing']
  - name: journal-error-is-permanent
    class: storage
    about: After one failed write to the journal, every later write returns that error although the disk works again.
    report: https://github.com/syndtr/goleveldb/issues/196
    version: 20200815
    proof: proofs/full-disk.yaml
    seed: 0
    signature:
      fingerprint: '^liveness/'
      text: ['has a disk that works again\n(?:(?!.*(?:restarts \(boot|returns errors)).*\n)*?.*stderr\| .*failed: write db/\d+\.log']
      not_text: ['cannot open the database: leveldb']
