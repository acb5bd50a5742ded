format: 1
name: surrealkv
about: Registers and sets in SurrealKV.
env: { RUST_LOG: debug }
fatal: ["cannot open the database: (.*)"]
# There is only one copy of the data, and no UDP.
unsupported_faults: [wipe, disk-bitflip, disk-truncate, disk-misdirect, duplicate]
