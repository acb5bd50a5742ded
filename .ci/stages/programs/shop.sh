#!/usr/bin/env bash
# The correct shop passes. Its double charge is found with assertions and with pytest alone, and shrinks.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian python3-flask python3-pip python3-pytest python3-redis redis-server
enter_examples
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
