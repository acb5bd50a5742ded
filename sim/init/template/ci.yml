# A short sweep for every change and a long one each night.
# To use several runners, see `cargo harness night init --engine github`.
name: squall
on:
  push:
  pull_request:
  schedule: [{ cron: "0 2 * * *" }]
permissions:
  contents: read
jobs:
  sweep:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with: { persist-credentials: false }
      - run: @BUILD@
      - run: harness/target/release/harness lint scenarios
      - run: harness/target/release/harness sweep scenarios --strict --count ${{ github.event_name == 'schedule' && 2000 || 50 }}
