# The main program of the commands' host. It installs $ANTITHESIS_STOP_FAULTS, prints `ready`,
# and then prints each request of that program.
# shellcheck shell=sh disable=SC2016
set -e
printf '%s\n' '#!/bin/sh
case "$#:$1" in
1: | 1:. | 1:*[!0-9.]* | 1:*.*.*) ;;
1:*) echo "$1" >/run/squall-requests && exec /bin/sleep 0.05 ;;
esac
echo "usage: \$ANTITHESIS_STOP_FAULTS SECONDS" >&2
exit 2' >/run/squall-stop-faults
chmod +x /run/squall-stop-faults
mkfifo /run/squall-requests
exec <>/run/squall-requests
echo ready
while read -r seconds; do echo "faults stop for seconds: $seconds"; done
