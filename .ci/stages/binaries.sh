#!/usr/bin/env bash
# Unmodified etcd runs under faults and repeats exactly, its known bugs are found, and the files of `squall init --binary` work.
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

echo "A saved run starts nothing by itself"
expect_exit 2 squall replay "$work/saved"

squall sweep scenarios/binaries/smoke.yaml --system systems/etcd.yaml --count 4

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

echo "The plan of a finding still fails. The stage etcd-rare has the others."
reproduce replicas-equal/divergence-at-the-end etcd-txn-divergence/plan.yaml "${etcd[@]}"

echo "A generated job passes despite etcd's known failures"
squall night init --scheduler cron "${etcd[@]}" --node-binary "$SQUALL_ETCD_34/etcd" --count 4 scenarios/binaries/{watches,transactions}.yaml
expect_exit 0 ./squall-night.sh
expect_output 'KNOWN  watch/'

echo "An HTTP service gets a verdict from the files of squall init, without a Rust toolchain"
install_debian python3 openssl
mkdir "$work/own" && cd "$work/own"
install "$root/sim/init/tests/server.py" my-server
PATH=$(dirname "$squall"):/usr/bin:/bin
squall init --binary ./my-server --port 8080 -- --listen 0.0.0.0:8080
# SQLite repairs a failed sync by writing the pages again, which docs/reference/disk.md shows to be unsafe. Some seeds find that.
without_failed_syncs='unsupported_faults: [disk-io-error]'
echo "$without_failed_syncs" >>system.yaml
squall run
squall sweep --count 10

echo "A saved run opens in gdb, and replays from a portable export"
install_debian gdb
squall run --save
expect_exit 0 squall debug reports/latest/faults/0 <<<quit
expect_output 'the same as the saved run'
squall export reports/latest/faults/0 --portable --out failure.zip
squall replay --run-programs failure.zip

echo "The Python client works too, also if it starts before the snapshot"
squall init --binary ./my-server --client python python -- --listen 0.0.0.0:8080
echo "$without_failed_syncs" >>python/system.yaml
expect_exit 0 squall sweep python/scenarios --system python/system.yaml --count 3 --recheck 100%

echo "The scenarios detect a missing sync"
sed -i 's/^args: \[/&--no-sync, /' system.yaml
expect_exit 1 squall sweep scenarios/faults.yaml --count 5
expect_output 'FAIL  '

echo "Nodes that do not replicate are detected"
squall init --binary ./my-server --nodes 3 cluster -- --listen '{ip}:{client_port}'
expect_exit 1 squall run cluster/scenarios/faults.yaml --system cluster/system.yaml

echo "TLS works while the certificate is valid on the simulated date"
mkdir tls && cd tls
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 5 -subj /CN=n1 -addext subjectAltName=IP:10.0.0.1 \
  -keyout cert.pem -out cert.pem 2>/dev/null
squall init --binary ../my-server --client python -- --listen 0.0.0.0:8080 --tls cert.pem
sed -i 's/HTTPConnection/HTTPSConnection/g' client.py
sed -i 's|^client:|&\n  env: { SSL_CERT_FILE: "{system_dir}/cert.pem" }|' system.yaml
expect_exit 0 squall run scenarios/faults.yaml --system system.yaml --recheck
sed -i "s/^date:.*/date: $(date -d '+30 days' +%F)/" system.yaml
expect_exit 4 squall run scenarios/faults.yaml --system system.yaml
expect_output 'certificate has expired'
