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
# Usage: expect_in_page PAGE PATTERN...
expect_in_page() {
  timeout 120 "${browser[@]}" --enable-logging=stderr --virtual-time-budget=5000 --dump-dom "file://$1" >dom.html 2>log ||
    fail "Chromium failed: $(cat log)"
  if grep CONSOLE log; then fail "the page wrote to the console"; fi
  for filled in "${@:2}"; do
    grep -o "$filled" dom.html || fail "after its script has run, the page does not match: $filled"
  done
}

expect_in_page "${pages[0]}" 'id="count"[^>]*>[^<]*[1-9][0-9]* in view' 'id="ops"[^>]*><tr' 'id="clock"[^>]*>[0.]*[1-9]'

# The script draws the logs at the violation, with both rival terms.
expect_exit 1 "$squall" run "$root/scenarios/classics/figure-8-step-by-step.yaml" --bug commit-old-term --seed 1
expect_in_page "$work/reports/latest/figure-8-step-by-step/1/report.html" 'After [1-9] of [1-9] elections'
grep -o 'id="replicas".*' dom.html | sed 's|</figure>.*||' >drawn.html
for cell in 'class="entry t2 committed">2<' 'class="entry t3">3<'; do
  grep -o -m1 "$cell" drawn.html || fail "the logs at the selected time lack the cell: $cell"
done
