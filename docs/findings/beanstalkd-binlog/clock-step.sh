#!/usr/bin/env bash
# clock-step.sh BEANSTALKD LIBFAKETIME: stores a job before and after a step of the server's clock, and restarts it from a copy of its device.
# It needs root, and uses only its own namespaces and image files.
set -euo pipefail
if [ $# = 2 ]; then
  work=$(mktemp -d)
  trap 'rmdir "$work"' EXIT
  unshare --net --mount --pid --fork --kill-child bash "$0" "$@" "$work"
  exit
fi
server=$(realpath "$1") library=$(realpath "$2") work=$3
ip link set lo up
mount -t tmpfs tmpfs "$work"
cd "$work"

# start IMAGE PORT: starts a server on the image, and connects descriptor 3 to it.
start() {
  mkdir "$1.data"
  mount -o loop "$1" "$1.data"
  LD_PRELOAD=$library FAKETIME_TIMESTAMP_FILE=$work/offset FAKETIME_NO_CACHE=1 "$server" -l 127.0.0.1 -p "$2" -b "$1.data" -f0 &
  sleep 1
  exec 3<>"/dev/tcp/127.0.0.1/$2"
}

request() {
  printf '%s\r\n' "$@" >&3
  read -r -t 10 response <&3
  echo "  $1: ${response%$'\r'}"
  [[ $response != FOUND* ]] || read -r _ <&3
}

port=11300
for step in +0 -60; do
  echo "clock step of $step s"
  echo +0 >offset
  truncate -s 64M "before$step"
  mkfs.ext4 -q "before$step"
  start "before$step" $((port++))
  request "put 0 0 5 3" one
  echo "$step" >offset
  request "put 0 0 5 3" two
  echo "  power loss"
  cp "before$step" "after$step"
  start "after$step" $((port++))
  request "peek 1"
  request "peek 2"
done
