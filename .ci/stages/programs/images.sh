#!/usr/bin/env bash
# Images and Compose files agree with umoci and docker-compose, and an unprivileged user finds the bug of the Compose example.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

apt-get update >/dev/null || skip "cannot update the package lists"
install_debian bzip2 make musl-tools patch skopeo umoci wget
# For the comparison with the host's programs.
install_debian busybox-static gosu nginx-light postgresql python3-psycopg2 python3-redis python3-yaml redis-server
enter_examples

export SQUALL_IMAGE_CACHE=$work/image-cache
bash "$root/.ci/images/umoci.sh" "$squall"
bash "$root/.ci/images/compose.sh" "$squall"
unset SQUALL_IMAGE_CACHE

as_user() {
  setpriv --reuid nobody --regid nogroup --clear-groups env -u XDG_CACHE_HOME HOME="$work/user" PATH="$work/bin:/usr/bin:/bin" "$@"
}

cp -r "$root/.ci/images" checks
chmod 755 "$work"
chown -R nobody .
cd systems/tickets
as_user python3 builder/build.py

echo "What entry points rely on"
as_user SQUALL_IMAGES="$PWD/images" squall run ../../checks/idle.yaml --system ../../checks/probes.yaml --recheck

echo "From compose.yaml to the bug"
as_user squall init --compose compose.yaml --test 'bash tests/order.sh'
! grep -r only-an-example system.yaml scenarios || fail "init copied the password"
expect_exit 1 as_user squall sweep scenarios/swarm.yaml --count 100 --max-fail 1 --cause-share 100%
expect_failure no-panic/failed-command/test
expect_output 'ordered 2 tickets, but got'
cat "$work/output"
grep -q '^  needs: ' "$work/output" || fail "the bug has no tested cause"

echo "The fixed version"
export APP_VERSION=1.1
# Few seeds have the bug, so these start with the one that has just failed.
failed=$(sed -nE 's/.*"seed":"([0-9]+)",[^{]*"verdict":"invalid".*/\1/p' reports/latest/records.jsonl | sed -n 1p)
for sweep in first second; do
  as_user squall sweep scenarios/swarm.yaml --seed "$failed" --count 10 --recheck 0% --reports "$sweep"
  sed -nE 's/.*"seed":"([0-9]+)",[^{]*"verdict":"valid".*"digest":"([0-9a-f]+)".*/\1 \2/p' "$sweep"/runs/2*/records.jsonl | sort -n >"$work/$sweep"
done
[ "$(wc -l <"$work/first")" = 10 ] || fail "fewer than 10 seeds are valid"
diff "$work/first" "$work/second" || fail "the rerun has other digests"

echo "The cost of images"
as_user python3 ../../checks/cost.py
