#!/usr/bin/env bash
# pytest and the published Python and Rust assertion SDKs, unmodified, detect bugs and pass the corrected programs.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

install_debian python3-flask python3-pip python3-pytest python3-redis redis-server
enter_examples

echo "The Rust SDK, with coverage callbacks"
cp -r "$root/.ci/programs/sdk-rust" "$work"
cd "$work/sdk-rust"
without_flags cargo clippy --quiet --locked -- -D warnings
without_flags cargo rustc --quiet --locked -- -C passes=sancov-module -C llvm-args=-sanitizer-coverage-level=3 \
  -C llvm-args=-sanitizer-coverage-trace-pc-guard
cp "$CARGO_TARGET_DIR/debug/sdk-rust" .
expect_exit 1 squall test -- ./sdk-rust
expect_output 'no deposit is lost'
expect_exit 0 squall test --count 20 -- ./sdk-rust fixed
expect_output 'the account is empty'
expect_output 'the account earns interest'

echo "The shop, with the Python SDK and pytest"
cd "$work/user"
cd systems/shop
/usr/bin/python3 -m pip install --target site-packages --requirement requirements.txt || skip "cannot install the Python SDK"
squall sweep scenarios --system system.yaml --count 8
expect_exit 1 squall sweep scenarios --system system.yaml --set keys=random --max-fail 1
expect_output 'FAIL  no-panic/assertion/'
expect_output 'an order is charged once'
run=$(saved_run no-panic/)
expect_exit 1 squall sweep scenarios --system system.yaml --set keys=random --set assertions=disabled --max-fail 1 --cause-share 0%
expect_output 'a customer paid twice'
squall shrink "$run" --system system.yaml --budget 30s --out shrunk.yaml
[[ $(grep -c '^  - id: ' shrunk.yaml) = [12] ]] || fail "the double charge did not shrink to two faults: $(cat shrunk.yaml)"

echo "An existing test, from the files of squall init"
mkdir -p "$work/own/tests" && cd "$work/own"
install "$root/sim/init/tests/server.py" my-server
cp "$root/sim/init/tests/test_server.py" tests
PATH=$(dirname "$squall"):/usr/bin:/bin
squall init --binary ./my-server --test 'URL=http://localhost:8080 pytest -x tests' -- --listen 0.0.0.0:8080
squall run
