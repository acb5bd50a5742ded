# `prove` appends these keys to system.yaml. A search that is being measured must not use them.
events: { opening: ^opening segment, repairing: ^repairing, compacting: ^compacting }
