#!/usr/bin/env bash
# Exported scripts confirm the findings on this kernel, pass on a fixed server, and leave nothing behind. This needs root and loop devices.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

[ "$(id -u)" = 0 ] && [ -e /dev/loop-control ] || skip "this needs root and loop devices"
command -v micromamba >/dev/null || skip "micromamba is not installed"
apt-get update >/dev/null || skip "cannot update apt's lists"
install_debian e2fsprogs golang-go iproute2 python3-pip sudo
build_release
PATH=$(dirname "$squall"):$PATH
# Programs run without privileges.
chmod 755 "$work"

# expect_reproduced DIR LEAST: the script in DIR must reproduce its failure with real faults in LEAST of 5 runs.
expect_reproduced() {
  expect_exit 1 "$1/reproduce.py"
  grep -E "^reproduced [$2-5] of 5, .*: confirmed on a real kernel" "$work/output" || fail "$1: $(cat "$work/output")"
}

mkdir -p "$work/store/scenarios"
cd "$work/store"
for file in store.py system.yaml scenarios/outage.yaml; do
  awk -v title="title=\"$file\"" '/^```/ { if (is_inside) exit; is_inside = $2 == title; next } is_inside' "$root/docs/tutorial-server.md" >"$file"
done
printf 'format = 1\nsystem = "system.yaml"\n' >squall.toml
expect_exit 1 squall run scenarios/outage.yaml
squall export --standalone proof
expect_exit 1 sudo ./proof/reproduce.py
expect_output 'reproduced 5 of 5, but never without the power loss: confirmed on a real kernel'
grep -q 'reproduced 5 of 5' proof/report.md || fail "the report lacks the result"

# The backing files of the script's loop devices are called `image`.
traces() {
  cat /proc/mounts
  grep -hs '/image' /sys/block/loop*/loop/backing_file || true
  pgrep -f /opt/system/store.py || true
}
traces >"$work/before"
proof/reproduce.py --runs 1000 >/dev/null &
until pgrep -f /opt/system/store.py >/dev/null; do sleep 0.05; done
kill -KILL $!
sleep 3
traces | diff "$work/before" - || fail "the killed script has left something behind"

sed -i '/os.replace/a\    sync(".")' store.py
expect_exit 0 proof/reproduce.py
expect_output 'not reproduced: 5 of 5 runs passed'

# export_finding NAME VERSION VIOLATION PLAN [SYSTEM_FILE]: installs a system, and exports a failure of PLAN to $work/NAME/proof.
export_finding() {
  local dir=$work/$1
  "$root/systems/real-bugs/$1/install" "$2" "$dir"
  reproduce "$3" "$4" --system "$dir/${5:-system.yaml}"
  squall export --standalone "$dir/proof" "$work/failing.yaml" --system "$dir/${5:-system.yaml}"
}

cd "$work"
while read -r -u 3 name version violation plan; do
  export_finding "$name" "$version" "$violation" "$plan"
  expect_reproduced "$work/$name/proof" 4
done 3<<FINDINGS
etcd 3.5.30 replicas-equal/ etcd-snapshot-rename/plan.yaml
goleveldb 20200815 linearizable/ failed-syncs/goleveldb.yaml
buntdb 1.1.7 no-panic/refusal failed-syncs/buntdb.yaml
raft-engine 0.4.2 no-panic/refusal failed-syncs/raft-engine.yaml
pysyncobj 0.3.17 liveness/not-rejoined pysyncobj-stuck-follower/plan.yaml
FINDINGS

# ext4 becomes read-only, so Redis cannot delete the file that its manifest names.
export_finding redis-aof 8.8.0 no-panic/refusal failed-syncs/redis.yaml posix.yaml
expect_exit 0 redis-aof/proof/reproduce.py
expect_output 'not reproduced'
