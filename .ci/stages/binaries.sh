#!/usr/bin/env bash
# Unmodified etcd runs under faults, repeats exactly elsewhere, and shows one of its bugs. The clients for Redis and PostgreSQL report the right outcomes.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

fetch_etcd
build_release
mkdir "$work/user" && cd "$work/user"
PATH=$(dirname "$squall"):$SQUALL_ETCD_35:$PATH
etcd=(--system systems/etcd.yaml)

echo "The commands of the README and the manual"
squall doctor
squall examples
squall run scenarios/binaries/smoke.yaml --system systems/etcd.yaml --save
squall replay reports/latest/binaries-smoke/0 --system systems/etcd.yaml

echo "A run repeats on one core, in another directory, with another copy of the binary"
cp -r reports/latest/binaries-smoke/0 "$work/saved"
install -D "$SQUALL_ETCD_35/etcd" "$work/elsewhere/bin/etcd"
last_core=$(taskset -cp $$ | grep -o '[0-9]*$')
(cd "$work/elsewhere" && taskset -c "$last_core" squall replay ../saved --system ../user/systems/etcd.yaml --node-binary bin/etcd --verbose >replay.txt)
digest=$(grep -o '"digest": *"[0-9a-f]\{64\}"' "$work/saved/run.json" | grep -o '[0-9a-f]\{64\}')
grep -qF "$digest" "$work/elsewhere/replay.txt" || fail "the replay does not have the digest $digest"

echo "It also repeats under a container's seccomp profile"
cc -o "$work/container" "$root/.ci/container.c"
"$work/container" squall doctor
expect_exit 0 "$work/container" squall replay "$work/saved" "${etcd[@]}" --verbose
expect_output "$digest"

echo "The built-in clients classify requests that are cut before and after their effect"
install_debian postgresql redis-server
use_postgresql
"$root/.ci/cut_requests.py" systems/postgresql/system.yaml linearizable register bank
"$root/.ci/cut_requests.py" systems/redis/system.yaml linearizable register

echo "A saved run starts nothing by itself"
expect_exit 2 squall replay "$work/saved"

echo "The plan of a finding still fails. findings/etcd has the others."
reproduce replicas-equal/divergence-at-the-end etcd-txn-divergence/plan.yaml "${etcd[@]}"
