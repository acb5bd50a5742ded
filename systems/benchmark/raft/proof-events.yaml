# `prove` appends these keys to system.yaml. A search that is being measured must not use them.
leadership: { leader: ^leader in, candidate: ^candidate in, follower: ^follower in }
events: { building: ^building a snapshot, installing: ^installing a snapshot }
