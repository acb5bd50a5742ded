#!/usr/bin/env bash
# Compares `squall init --compose` with `docker-compose config`. Usage: compose.sh SQUALL [CASE...]
squall=$(realpath "$1")
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

install_conda docker-compose 5.5.1
cc -static -o "$work/probe" .ci/images/compose-probe.c
python3 .ci/images/compose.py "$squall" "$tools/docker-compose-5.5.1/bin/docker-compose" "$work/probe" "${@:2}"
