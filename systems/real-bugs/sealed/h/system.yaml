format: 1
name: sealed-h
about: Registers and sets in a storage engine.
fatal: ["cannot open the database: (.*)"]
# There is only one copy of the data, and no UDP.
unsupported_faults: [wipe, disk-bitflip, disk-truncate, disk-misdirect, duplicate]
