#!/usr/bin/env bash
# The scenario that `squall init` generates finds eleven bugs of the benchmark, unedited.
exec bash "$(dirname "$0")/../search.sh" \
  'take-reply-before-sync segment-name-not-synced segments-removed-before-checkpoint take-releases-lock job-ids-from-clock failed-sync-retried' \
  'follower-skips-sync torn-tail-is-fatal read-without-quorum retry-gets-new-sequence compare-outside-log'
