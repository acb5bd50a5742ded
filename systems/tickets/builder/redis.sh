#!/bin/sh
# Gives the volume to the user `redis`, and runs the server as that user.
set -eu
if [ "$1" = redis-server ] && [ "$(id -u)" = 0 ]; then
  chown -R redis:redis .
  umask 077
  exec setpriv --reuid redis --regid redis --clear-groups --no-new-privs "$@"
fi
exec "$@"
