#!/bin/sh
# Starts a node of dqlite's demo. Usage: run.sh OWN_IP FIRST_IP
own=$1 first=$2
set --
[ "$own" = "$first" ] || set -- --join "$first:9000"
exec dqlite-demo --dir /data --api "$own:8080" --db "$own:9000" --verbose "$@"
