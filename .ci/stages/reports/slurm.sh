#!/usr/bin/env bash
# Generated nightly jobs pass third-party linters, and survive the loss of a node on a real Slurm.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

install_package_managers
build_release
.ci/night "$squall"
