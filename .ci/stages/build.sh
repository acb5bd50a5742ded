#!/usr/bin/env bash
# The release build.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
