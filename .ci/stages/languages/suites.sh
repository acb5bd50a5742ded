#!/usr/bin/env bash
# `squall test` passes the unchanged suites of x/sync and cachetools and libgc's short tests of threads, and finds a race in r2d2's suite.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

install_debian golang-go golang-golang-x-sync-dev cmake curl python3-venv
build_release
cd "$work"
export CARGO_TARGET_DIR=$work/r2d2-0.8.10/target

# check CODE DIR ARGUMENT...: `squall test` must exit with CODE in DIR.
check() {
  (cd "$2" && expect_exit "$1" "$squall" test "${@:3}")
  tail -n 1 "$work/output"
}

cp -rL /usr/share/gocode/src/golang.org/x/sync sync
# Without -short, one run of TestConcurrentRange can outlast its share of the budget.
check 0 sync --count 20 --budget 3m -- go test -short ./...

cargo info --quiet r2d2@0.8.10 >/dev/null || skip "cannot download r2d2"
tar xf "$(find "${CARGO_HOME:-$HOME/.cargo}/registry/cache" -name r2d2-0.8.10.crate -print -quit)"
check 1 r2d2-0.8.10 --count 400 -- cargo test
expect_output 'failed at schedule'

python3 -m venv venv
{ venv/bin/pip --quiet download --no-deps --no-binary cachetools cachetools==8.0.5 && tar xf cachetools-8.0.5.tar.gz &&
  venv/bin/pip --quiet install 'pytest<9' --editable ./cachetools-8.0.5; } || skip "cannot install cachetools"
check 0 cachetools-8.0.5 --count 3 -- "$work/venv/bin/python" -m pytest
expect_output '10 explored'

mkdir gc
curl --fail --silent --location "$(debian_mirror)/pool/main/libg/libgc/libgc_8.2.2.orig.tar.gz" | tar xz -C gc --strip-components 1 || skip "cannot download libgc"
cmake -S gc -B gc/build -Dbuild_tests=ON >/dev/null
cmake --build gc/build --target initsecondarythread_test subthreadcreate_test threadleaktest >/dev/null
check 0 gc --count 20 -- ctest --test-dir build -R 'initsecondarythread|subthreadcreate|threadleak'
expect_output '3 explored'
