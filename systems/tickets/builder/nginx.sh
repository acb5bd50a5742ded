#!/bin/sh
# Adjusts the configuration. nginx itself changes the user of its workers.
set -eu
if [ "$1" = nginx ]; then
  sed -i "s/^worker_processes .*/worker_processes ${NGINX_WORKERS:-$(nproc)};/" /etc/nginx/nginx.conf
fi
exec "$@"
