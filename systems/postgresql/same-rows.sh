#!/bin/sh
# Succeeds if this node has the same rows as another. Usage: same-rows.sh HOST
set -eu
query='select * from lists order by key'
here=$(pg.sh psql -Atc "$query")
there=$(pg.sh psql -Atc "$query" -h "$1")
if [ "$here" != "$there" ]; then
  printf 'This node has:\n%s\n%s has:\n%s\n' "$here" "$1" "$there"
  exit 1
fi
