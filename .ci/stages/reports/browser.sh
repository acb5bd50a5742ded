#!/usr/bin/env bash
# The HTML report works in Chromium, and third-party readers accept the other formats.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

install_package_managers
build_release
.ci/page "$squall"
