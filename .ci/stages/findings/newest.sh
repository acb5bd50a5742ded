#!/usr/bin/env bash
# The findings in the newest releases of databases and libraries reproduce. Those of d-engine are in systems/d-engine.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

command -v micromamba >/dev/null || skip "micromamba is not installed"
# The install scripts look up the Debian mirror in apt's lists.
apt-get update >/dev/null || skip "cannot update apt's lists"
install_debian golang-go python3-pip python3-venv
build_release

PATH=$(dirname "$squall"):$PATH
for system in redis-aof/8.8.0 etcd/3.5.30 zookeeper/3.9.6 raft-engine/0.4.2 goleveldb/20200815 buntdb/1.1.7 pysyncobj/0.3.17; do
  "systems/real-bugs/${system%/*}/install" "${system#*/}" "$work/installed/${system/\//-}"
done
for version in 2.6.0 2.6.0-sync; do systems/real-bugs/tarantool/install "$version" "$work/installed/tarantool-$version"; done
cd "$work/installed"
reproduce replicas-equal/ etcd-snapshot-rename/plan.yaml --system etcd-3.5.30/system.yaml
reproduce no-panic/refusal zookeeper-unsynced-log/lost-header.yaml --system zookeeper-3.9.6/system.yaml
reproduce no-panic/refusal zookeeper-unsynced-log/lost-record.yaml --system zookeeper-3.9.6/system.yaml
reproduce durable/lost-write tarantool-recovery/unsynced-log.yaml --system tarantool-2.6.0/system.yaml
reproduce no-panic/panic tarantool-recovery/pending-transaction.yaml --system tarantool-2.6.0-sync/system.yaml
reproduce linearizable/ raft-engine-recovery/read-error.yaml --system raft-engine-0.4.2/system.yaml
reproduce no-panic/refusal failed-syncs/raft-engine.yaml --system raft-engine-0.4.2/system.yaml
reproduce linearizable/ failed-syncs/goleveldb.yaml --system goleveldb-20200815/system.yaml
reproduce no-panic/refusal failed-syncs/buntdb.yaml --system buntdb-1.1.7/system.yaml
reproduce liveness/not-served redis-config-read/plan.yaml --system redis-aof-8.8.0/system.yaml
reproduce liveness/not-rejoined pysyncobj-stuck-follower/plan.yaml --system pysyncobj-0.3.17/system.yaml
reproduce no-panic/refusal raft-engine-recovery/failed-rotation.yaml --system raft-engine-0.4.2/system.yaml
reproduce no-panic/refusal failed-syncs/redis.yaml --system redis-aof-8.8.0/posix.yaml
install_conda seaweedfs 4.18
install_debian curl
PATH=$PATH:$tools/seaweedfs-4.18/bin
reproduce linearizable/ seaweedfs-unsynced-metadata/plan.yaml --system "$root/systems/seaweedfs/system.yaml"

# These findings have their own servers.
while read -r -u 3 finding version violation plan; do
  [ -d "$finding" ] || "$root/docs/findings/$finding/install" "$version" "$finding"
  reproduce "$violation" "$finding/$plan.yaml" --system "$finding/system.yaml"
done 3<<FINDINGS
duckdb-metadata-overwrite 2.0.1 no-panic/panic plan
fjall-journal-recovery 3.1.13 linearizable/ failed-sync
jammdb-commit 0.11.0 linearizable/ failed-sync
jammdb-commit 0.11.0 no-panic/panic power-loss
persy-recovery 1.8.1 linearizable/ failed-sync
persy-recovery 1.8.1 no-panic/panic kill
persy-recovery 1.8.1 no-panic/thread-crash power-loss
zodb-failed-sync 6.4 no-panic/panic plan
FINDINGS
for plan in beanstalkd-binlog/{zero-body,clock-step} ovsdb-disk-errors/read-error; do
  finding=${plan%/*}
  [ -d "$finding" ] || "$root/docs/findings/$finding/install" "$finding"
  reproduce linearizable/ "$plan.yaml" --system "$finding/system.yaml"
done
reproduce no-panic/refusal ovsdb-disk-errors/full-disk.yaml --system ovsdb-disk-errors/system.yaml
