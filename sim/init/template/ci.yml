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
    permissions: { actions: read, contents: read }
    env:
      HARNESS: harness/target/release/harness
      COUNT: ${{ github.event_name != 'schedule' && 50 || vars.SQUALL_NIGHTLY_SEEDS || 2000 }}
      SEEDS: ${{ github.run_id }}
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: { persist-credentials: false }
      # The cache holds Squall and the other compiled dependencies. Pull requests share that of the default branch.
      - name: Choose the cache
        id: choose
        run: |
          hash=$({ rustc -V; git ls-files --stage harness/Cargo.lock harness/Cargo.toml harness/.cargo/config.toml; } | sha256sum | cut -c-16)
          echo "key=squall-target-$hash-$RUNNER_ARCH" >>"$GITHUB_OUTPUT"
      - uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        id: cache
        with:
          path: harness/target/release
          key: ${{ steps.choose.outputs.key }}
      - run: @BUILD@
      - uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        if: steps.cache.outputs.cache-hit != 'true'
        with:
          path: harness/target/release
          key: ${{ steps.choose.outputs.key }}
      - run: '"$HARNESS" lint scenarios'
      - uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        id: nights
        if: github.event_name == 'schedule'
        with:
          path: nights.jsonl
          key: squall-history-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: squall-history-
      # GitHub evicts a cache after 7 days without use, or to make room. Artifacts last longer.
      - name: Restore the history from the last artifact
        if: github.event_name == 'schedule' && steps.nights.outputs.cache-matched-key == ''
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          runs=$(gh run list --workflow "$GITHUB_WORKFLOW" --branch "$GITHUB_REF_NAME" --limit 100 \
            --event schedule --json databaseId --jq '.[].databaseId')
          for run in $runs; do
            found=$(gh api "repos/$GH_REPO/actions/runs/$run/artifacts?name=reports" --jq '.artifacts[] | select(.expired | not) | .id')
            [ -n "$found" ] || continue
            gh run download "$run" --name reports --dir "$RUNNER_TEMP/$run"
            # Only a run that updated the history has the page.
            if [ -f "$RUNNER_TEMP/$run/nights.html" ]; then
              cp "$RUNNER_TEMP/$run/nights.jsonl" nights.jsonl
              exit 0
            fi
            rm -rf "${RUNNER_TEMP:?}/$run"
          done
          echo "::notice::No earlier run has a history to restore."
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
