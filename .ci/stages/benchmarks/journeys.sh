#!/usr/bin/env bash
# Each journey from `init` to FIXED reaches every step that 75e0ba9b reaches. SQUALL_BASELINE can name a release build of that commit.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

commit=75e0ba9b
baseline=${SQUALL_BASELINE:-$tools/squall-$commit/bin/squall}
[ -z "${SQUALL_BASELINE:-}" ] || [ -x "$baseline" ] || fail "SQUALL_BASELINE is $baseline, which is not an executable"

# The install script downloads packages from apt's lists.
apt-get update >/dev/null || skip "cannot update apt's lists"
install_debian g++ libleveldb-dev nodejs postgresql-15 python3-pytest python3-requests python3-yaml
export PYTHONDONTWRITEBYTECODE=1
systems/real-bugs/journeys/install "$work/installed"

if [ ! -x "$baseline" ]; then
  git cat-file -e "$commit^{commit}" || skip "this clone lacks the commit $commit; run git fetch --unshallow, or set SQUALL_BASELINE"
  git clone --quiet --no-checkout . "$work/baseline"
  git -C "$work/baseline" switch --quiet --detach "$commit"
  (cd "$work/baseline" && CARGO_TARGET_DIR=target cargo build --release --locked)
  install -D "$work/baseline/target/release/squall" "$baseline"
fi
build_release

out=$(mktemp -d)/journeys
echo "The results and logs remain in $out"
/usr/bin/python3 systems/real-bugs/measure-journeys "$commit=$baseline" "current=$squall" --installed "$work/installed" --out "$out" --check
