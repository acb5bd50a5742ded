#!/bin/sh
# Gives the volume to the user `app`, and runs the command as that user.
set -eu
chown app:app /srv/receipts
exec gosu app "$@"
