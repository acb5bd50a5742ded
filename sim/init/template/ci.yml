# A short sweep for every change and a long one each night, each with new seeds. The reports are in the artifact `reports`.
# To change the nightly number of seeds, set the repository variable SQUALL_NIGHTLY_SEEDS.
# To use several runners, see `cargo harness night init --scheduler github`.
name: squall
on:
  push:
  pull_request:
  schedule: [{ cron: "17 2 * * *" }]
permissions:
  contents: read
jobs:
  sweep:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    env:
      HARNESS: harness/target/release/harness
      COUNT: ${{ github.event_name != 'schedule' && 50 || vars.SQUALL_NIGHTLY_SEEDS || 2000 }}
      SEEDS: ${{ github.run_id }}
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: { persist-credentials: false }
      - run: @BUILD@
      - run: '"$HARNESS" lint scenarios'
      - uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        if: github.event_name == 'schedule'
        with:
          path: nights.jsonl
          key: squall-history-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: squall-history-
      - name: Restore marks
        if: github.event_name == 'schedule'
        run: |
          # The nights come from the cache, and any marks from the repository.
          { grep -asv '^{"known"' nights.jsonl; git grep -h '^{"known"' HEAD -- nights.jsonl; } >nights.new || true
          mv nights.new nights.jsonl
      - name: Sweep
        id: sweep
        run: |
          "$HARNESS" sweep scenarios --count "$COUNT" --seeds-from "$SEEDS" --budget 2h --shrink --strict --junit junit.xml \
            --known-failures nights.jsonl
      - name: Update the history
        id: history
        if: ${{ !cancelled() && github.event_name == 'schedule' && steps.sweep.outcome != 'skipped' }}
        run: |
          "$HARNESS" night add reports/latest --issues issues --exit-zero
          "$HARNESS" night page
      # A separate step, because `actions/cache` saves nothing when the job fails.
      - uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        if: ${{ !cancelled() && steps.history.outcome == 'success' }}
        with:
          path: nights.jsonl
          key: squall-history-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        if: always()
        with:
          name: reports
          overwrite: true
          path: |
            reports/runs
            junit.xml
            nights.jsonl
            nights.html
            issues
