#!/bin/sh
# Runs a program of the newest installed PostgreSQL, which Debian keeps outside PATH. Usage: pg.sh PROGRAM ARGUMENT...
for dir in /usr/lib/postgresql/*/bin; do PATH=$dir:$PATH; done
exec "$@"
