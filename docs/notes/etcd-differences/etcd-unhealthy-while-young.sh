#!/bin/sh
# `etcdctl endpoint health` says that all three members of a cluster that has just come up are healthy, and puts are taken by each. A change of
# members is refused at that moment all the same: `etcdserver: unhealthy cluster`, gRPC's Unavailable. (etcd wants every member of the quorum
# that would be left to have been connected for five seconds, and nothing that a client can ask says whether it has.) One would expect the two
# words for health to mean one thing, or the refusal to say what it waits for. So a script that starts a cluster, waits until it is healthy
# and then removes or adds a member fails, unless it tries again; and so does one in the five seconds after any network trouble.
#
# Shown: three members, healthy; `member remove` is refused at once, and taken seven seconds later, when nothing else has changed.
#
# Needs: micromamba and python3. Fails when the behaviour changes.
set -eu
dir=$(mktemp -d)
pids=
stop() {
  for pid in $pids; do kill -9 "$pid" 2>/dev/null || true; done
  rm -rf "$dir"
}
trap stop EXIT
micromamba create --yes --quiet --prefix "$dir/etcd" --channel conda-forge etcd=3.4.16 >/dev/null
etcd=$dir/etcd/bin/etcd
"$etcd" --version | head -1
export ETCDCTL_API=3
ports=$(python3 -c '
import socket
held = [socket.socket() for _ in range(6)]
for s in held: s.bind(("127.0.0.1", 0))
print(*(s.getsockname()[1] for s in held))')
set -- $ports
cluster="a=http://127.0.0.1:$4,b=http://127.0.0.1:$5,c=http://127.0.0.1:$6"
start() { # NAME CLIENT PEER
  "$etcd" --name "$1" --data-dir "$dir/$1" --log-level error --unsafe-no-fsync --initial-cluster "$cluster" \
    --listen-client-urls "http://127.0.0.1:$2" --advertise-client-urls "http://127.0.0.1:$2" \
    --listen-peer-urls "http://127.0.0.1:$3" --initial-advertise-peer-urls "http://127.0.0.1:$3" >/dev/null 2>&1 &
  pids="$pids $!"
}
start a "$1" "$4"
start b "$2" "$5"
start c "$3" "$6"
all=127.0.0.1:$1,127.0.0.1:$2,127.0.0.1:$3
ctl() { "$dir/etcd/bin/etcdctl" --endpoints "$@"; }
for _ in $(seq 50); do ctl "$all" endpoint health >/dev/null 2>&1 && break; sleep 0.1; done
ctl "$all" endpoint health 2>&1 | sed 's/.*\(is healthy\).*/a member \1/'
for port in "$1" "$2" "$3"; do ctl "127.0.0.1:$port" put k v >/dev/null; done
echo "puts are taken by each"
removes() { ctl "127.0.0.1:$1" member remove "$(ctl "127.0.0.1:$1" member list | awk -F', ' '$3 == "c" { print $1 }')" 2>&1 | tail -1; }
young=$(removes "$1")
echo "member remove, at once: $young"
sleep 7
old=$(removes "$1")
echo "seven seconds later: $(echo "$old" | sed 's/[0-9a-f]\{15,16\}/ID/g')"
case $young in *"etcdserver: unhealthy cluster") ;; *) echo "it is not refused any more"; exit 1 ;; esac
case $old in *"removed from cluster"*) ;; *) echo "it is refused for longer"; exit 1 ;; esac
