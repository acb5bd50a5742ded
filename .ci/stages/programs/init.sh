#!/usr/bin/env bash
# The files of `squall init --binary` work: with templates, a client, a cluster, TLS, gdb and a portable export.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

build_release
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
