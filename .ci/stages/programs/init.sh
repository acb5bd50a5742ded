#!/usr/bin/env bash
# The files of `squall init --binary` work: with templates, a client, a cluster, TLS, gdb and a portable export.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

build_release

# SQLite repairs a failed sync by writing the pages again, which docs/reference/disk.md shows to be unsafe. Which generated seeds find
# that depends on the processor, so a sweep may have this bug, but no other.
fails_only_by_failed_syncs() {
  squall sweep "$@" --json >"$work/sweep.json" || [ $? = 1 ] || fail "the sweep has no verdict: $(cat "$work/sweep.json")"
  python3 - "$work/sweep.json" <<'PYTHON'
import json, pathlib, sys
bugs = json.load(open(sys.argv[1]))["bugs"]
others = [bug for bug in bugs if "failed-sync" not in (bug.get("cause") or {}).get("needs", [])]
records = [json.loads(line) for line in pathlib.Path("reports/latest/records.jsonl").read_text().splitlines()]
others += [run for run in records if run["verdict"] != "valid" and "disk-io-error" not in run["faults"]]
sys.exit(f"error: these failures are not those of a failed sync: {others}" if others else 0)
PYTHON
}

echo "An HTTP service gets a verdict from the files of squall init, without a Rust toolchain"
install_debian python3 openssl
mkdir "$work/own" && cd "$work/own"
install "$root/sim/init/tests/server.py" my-server
PATH=$(dirname "$squall"):/usr/bin:/bin
squall init --binary ./my-server --port 8080 -- --listen 0.0.0.0:8080
squall run
fails_only_by_failed_syncs --count 10

echo "SQLite's database is damaged after the sync of a checkpoint fails"
expect_exit 1 squall run "$root/.ci/programs/failed-checkpoint.yaml" --seeds 0..10
grep -m 1 'database disk image is malformed' reports/latest/failed-checkpoint/*/nodes/n1.log

echo "A saved run opens in gdb, and replays from a portable export"
install_debian gdb
squall run --save
expect_exit 0 squall debug reports/latest/faults/0 <<<quit
expect_output 'the same as the saved run'
squall export reports/latest/faults/0 --portable --out failure.zip
squall replay --run-programs failure.zip

echo "The Python client works too, also if it starts before the snapshot"
squall init --binary ./my-server --client python python -- --listen 0.0.0.0:8080
fails_only_by_failed_syncs python/scenarios --system python/system.yaml --count 3 --recheck 100%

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

echo "Tests that start their own server give pairs"
mkdir "$work/board" && cd "$work/board"
cp "$root"/sim/cli/tests/requests/{board,test_board}.py .
squall init --test 'python3 test_board.py color note'
expect_exit 1 squall sweep
expect_output 'FAIL  request-race-'

echo "A database is prepared for a service, and for tests that start their own"
install_debian postgresql python3-psycopg2
mkdir "$work/database" && cd "$work/database"
cp "$root/sim/init/tests/counter.py" .
squall init own --database postgresql --prepare 'python3 counter.py migrate' --test 'python3 counter.py test'
squall init --binary python3 --database postgresql --prepare 'python3 counter.py migrate' --test 'python3 counter.py test localhost' -- counter.py serve
for project in own .; do
  expect_exit 1 squall sweep "$project/scenarios/requests.yaml" --system "$project/system.yaml" --max-fail 1
  expect_output 'B: update counters set value = 1 where id = 1'
done

echo "That database has a UTF-8 locale, and accepts a driver that requires TLS by default"
install_debian golang-go golang-github-lib-pq-dev
mkdir "$work/names" && cd "$work/names"
GO111MODULE=off GOPATH=/usr/share/gocode go build -o names "$root/sim/init/tests/names.go"
squall init --database postgresql --test ./names
# The test passes, but has no request to pair.
echo 'allow_untested: [races]' >>scenarios/requests.yaml
expect_exit 0 squall run
