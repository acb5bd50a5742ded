#!/usr/bin/env bash
# Exports of etcd, PostgreSQL and a Python service replay with the same digest, without privileges, in a minimal root of Debian trixie.
# Set SQUALL_BINARY to test that executable instead of a new release build.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

install_debian postgresql
fetch_etcd
unpack_debian trixie "$tools/trixie" libc6 libgcc-s1
unshare --mount true || skip "cannot create a mount namespace"
squall=${SQUALL_BINARY:-}
[ -n "$squall" ] || build_release

# The other machine has only Squall and the libraries that Squall needs.
other=$work/other
install -d "$other"/{,proc,dev}
install -d -m 1777 "$other"/{tmp,reports}
cp -a "$tools/trixie/usr" "$other"
ln -s usr/lib usr/lib64 "$other"
install "$squall" "$other/squall"
touch "$other/dev/null"

elsewhere() {
  # shellcheck disable=SC2016 # The inner shell expands these.
  unshare --mount --propagation private sh -ec '
    mount --rbind /proc "$0/proc"
    mount --bind /dev/null "$0/dev/null"
    exec env -i "$(command -v chroot)" --userspec=65534:65534 --groups=65534 "$0" /squall "$@"' "$other" "$@"
}

# check_export NAME SCENARIO OPTION...: a run of SCENARIO must have the same digest and system calls on the other machine.
check_export() {
  local name=$1 scenario=$2 digest
  shift 2
  expect_exit 0 "$squall" run "$scenario" "$@" --save --json --reports "$work/reports"
  digest=$(grep -o '"digest":"[0-9a-f]\{64\}"' "$work/output")
  expect_exit 0 "$squall" export "$work"/reports/latest/*/0 "$@" --portable --out "$other/$name.zip"
  grep -F 'files of this computer' "$work/output"
  chmod a+r "$other/$name.zip"
  expect_exit 0 elsewhere replay --run-programs "$name.zip" --json
  expect_output "$digest"
  ! grep -A 20 '^warning' "$work/output" || fail "the replay of $name has a warning"
  [ -z "$(ls -A "$other/tmp")" ] || fail "the replay of $name left temporary files"
  echo "$name: $(du -h "$other/$name.zip" | cut -f 1) archive, same $digest"
}

# restart NODES: prints a short scenario in which a node loses power.
restart() {
  echo "{ format: 1, name: restart, duration: 4s, cluster: { nodes: $1 }, workloads: [register: { clients: 2, keys: 2, think: 100ms }],
    faults: [{ at: 3s, kill: { target: n1, power_loss: true, restart_after: 200ms } }] }"
}

restart 3 >"$work/etcd.yaml"
check_export etcd "$work/etcd.yaml" --system systems/etcd.yaml --node-binary "$tools/etcd34/usr/bin/etcd"

PATH=/usr/bin:$PATH
use_postgresql
check_export postgresql systems/postgresql/scenarios/lost-write.yaml --system systems/postgresql/system.yaml

mkdir "$work/python" && cd "$work/python"
cp "$root/sim/init/tests/server.py" .
"$squall" init --binary python3 --client python --port 8080 -- server.py --listen 0.0.0.0:8080 >/dev/null
restart 1 >restart.yaml
check_export python restart.yaml --system system.yaml
