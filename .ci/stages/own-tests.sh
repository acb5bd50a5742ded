#!/usr/bin/env bash
# The shop's assertions and tests detect its bug and pass the corrected program, and an existing test runs from the files of `squall init`.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

install_debian python3-flask python3-pip python3-pytest python3-redis redis-server
enter_examples

echo "The shop, with the Python SDK and pytest"
cd systems/shop
/usr/bin/python3 -m pip install --target site-packages --requirement requirements.txt || skip "cannot install the Python SDK"
squall sweep scenarios --system system.yaml --count 1
expect_exit 1 squall sweep scenarios --system system.yaml --set keys=random --max-fail 1 --cause-share 0%
expect_output 'FAIL  no-panic/assertion/'
expect_output 'an order is charged once'

echo "An existing test, from the files of squall init"
mkdir -p "$work/own/tests" && cd "$work/own"
install "$root/sim/init/tests/server.py" my-server
cp "$root/sim/init/tests/test_server.py" tests
PATH=$(dirname "$squall"):/usr/bin:/bin
squall init --binary ./my-server --test 'URL=http://localhost:8080 pytest -x tests' -- --listen 0.0.0.0:8080
squall run
