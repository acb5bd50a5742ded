#!/usr/bin/env bash
# CPython's tests of system calls, and psutil, pass under the supervisor, apart from those in .ci/cpython/failures.toml.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

install_debian libpython3.11-testsuite python3-psutil
build_release
python3 .ci/cpython/run.py "$squall"
