#!/usr/bin/env bash
# etcd passes a sweep and an upgrade, only its older release has the bug in watches, and a generated job accepts its known failures.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

fetch_etcd
build_release
mkdir "$work/user" && cd "$work/user"
PATH=$(dirname "$squall"):$SQUALL_ETCD_35:$PATH
squall examples
etcd=(--system systems/etcd.yaml)

squall sweep scenarios/binaries/smoke.yaml --system systems/etcd.yaml --count 4

echo "A learner is promoted"
expect_exit 0 squall run scenarios/binaries/promotion.yaml "${etcd[@]}" --verbose
expect_output 'member-promoted 1'

echo "A rolling upgrade from 3.4 to 3.5"
expect_exit 0 squall run scenarios/binaries/rolling-upgrade.yaml --system systems/etcd-upgrade.yaml --recheck --verbose \
  --node-binary "$SQUALL_ETCD_34/etcd" --upgrade-binary "$SQUALL_ETCD_35/etcd"
# Each node starts the new version twice: for its upgrade, and after the power loss.
expect_output 'node-upgraded 6'

echo "etcd 3.4.23 lets a progress notification overtake events, and 3.5.16 does not"
watches=(squall sweep scenarios/binaries/watches.yaml "${etcd[@]}" --count 4 --recheck 0%)
expect_exit 1 "${watches[@]}" --node-binary "$SQUALL_ETCD_34/etcd"
expect_failure watch/
expect_exit 0 "${watches[@]}"

echo "A generated job passes despite etcd's known failures"
squall night init --scheduler cron "${etcd[@]}" --node-binary "$SQUALL_ETCD_34/etcd" --count 4 scenarios/binaries/{watches,transactions}.yaml
expect_exit 0 ./squall-night.sh
expect_output 'KNOWN  watch/'
