#!/usr/bin/env bash
# Each bug in systems/real-bugs, outside sealed/, causes a violation in its affected release and not in the fixed one.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

command -v micromamba >/dev/null || skip "micromamba is not installed"
# The install scripts look up the Debian mirror in apt's lists.
apt-get update >/dev/null || skip "cannot update apt's lists"
install_debian golang-go python3-pip python3-venv
{ python3 -m venv "$work/venv" && "$work/venv/bin/pip" --quiet install PyYAML==6.0.3; } || skip "cannot install PyYAML"
build_release

export PYTHONDONTWRITEBYTECODE=1

"$work/venv/bin/python" systems/real-bugs/install "$work/installed"
"$work/venv/bin/python" systems/real-bugs/prove "$work/installed" --squall "$squall"
