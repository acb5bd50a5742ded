#!/usr/bin/env bash
# The script of an HTML report runs in Chromium without errors, and fills in the page.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

install_debian chromium-headless-shell
build_release
cd "$work"
expect_exit 1 "$squall" run "$root/scenarios/smoke/first.yaml" --bug stale-read --seeds 0..20
pages=("$work"/reports/latest/first/*/report.html)

browser=(chromium-headless-shell --disable-gpu --disable-dev-shm-usage --disable-background-networking --user-data-dir="$work/profile")
# Chromium's sandbox does not work for root.
[ "$(id -u)" != 0 ] || browser+=(--no-sandbox)
timeout 120 "${browser[@]}" --enable-logging=stderr --virtual-time-budget=5000 --dump-dom "file://${pages[0]}" >dom.html 2>log ||
  fail "Chromium failed: $(cat log)"

if grep CONSOLE log; then fail "the page wrote to the console"; fi
for filled in 'id="count"[^>]*>[^<]*[1-9][0-9]* in view' 'id="ops"[^>]*><tr' 'id="clock"[^>]*>[0.]*[1-9]'; do
  grep -o "$filled" dom.html || fail "after its script has run, the page does not match: $filled"
done
