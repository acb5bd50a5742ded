# A sweep over several runners. The last job is the verdict: it has the summary, the annotations and the page, as an artifact.
name: squall @MODE@
on:
  @TRIGGER@
  workflow_dispatch:
    inputs:
      seeds:
        description: "What seeds come from: letters, digits, - and _ (this run)"
        required: false
permissions:
  contents: read
concurrency:
  group: squall-@MODE@-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  part:
    runs-on: ubuntu-latest
    timeout-minutes: @MINUTES@
    strategy:
      # What one part finds does not stop the others.
      fail-fast: false
      matrix:
        part: [@INDICES@]
    env:
      SQUALL_SHARD_INDEX: ${{ strategy.job-index }}
      SQUALL_SHARDS: ${{ strategy.job-total }}
      SEEDS: ${{ inputs.seeds || format('{0}-{1}', github.run_id, github.sha) }}
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with: { persist-credentials: false }
      - run: @BUILD@
      - name: Sweep
        run: |
          [[ "$SEEDS" =~ ^[A-Za-z0-9_-]{1,100}$ ]] || { echo "::error::seeds: letters, digits, - and _ only"; exit 2; }
          @BINARY@ sweep @SCENARIOS@ --shard auto --seeds-from "$SEEDS" @ARGUMENTS@ --shrink --reports parts
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        if: always()
        with:
          name: part-${{ strategy.job-index }}
          path: parts
          # A green part counts, too.
          if-no-files-found: error
  merge:
    needs: part
    if: always()
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with: { persist-credentials: false }
      - run: @BUILD@
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with: { path: parts, pattern: part-* }
@NIGHT@      # What is known of earlier nights.
@NIGHT@      - uses: actions/cache@5a3ec84eff668545956fd18022155c47e93e2684 # v4.2.3
@NIGHT@        with:
@NIGHT@          path: nights.jsonl
@NIGHT@          key: squall-nights-${{ github.run_id }}
@NIGHT@          restore-keys: squall-nights-
      - run: '@BINARY@ merge parts --reports merged --junit junit.xml --strict'
@NIGHT@      - if: always()
@NIGHT@        run: '@BINARY@ night add merged --issues issues || true; @BINARY@ night page'
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        if: always()
        with:
          name: merged
          path: |
            merged
            junit.xml
@NIGHT@            nights.html
@NIGHT@            issues
