# `prove` appends these keys to system.yaml. A search that is being measured must not use them.
leadership: { leader: ^primary of view }
events: { journal-full: ^the journal is full, adding: ^adding backups, published: ^published view }
