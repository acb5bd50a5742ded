# Runs the default stages on every change, and all stages every night.
name: ci
on:
  push: { branches: [main] }
  pull_request:
  schedule: [{ cron: "43 2 * * *" }]
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  groups:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: { persist-credentials: false }
      - name: List the groups, and at night each slow stage
        id: list
        run: |
          names=(lint debug release)
          case $GITHUB_EVENT_NAME in
            schedule | workflow_dispatch) mapfile -t -O 3 names < <(.ci/run --list-slow) ;;
          esac
          echo "names=$(jq --null-input --compact-output '$ARGS.positional' --args "${names[@]}")" >>"$GITHUB_OUTPUT"
  stages:
    needs: groups
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.groups.outputs.names) }}
    env:
      GROUP: ${{ matrix.group }}
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        # Cargo cannot install from a shallow clone.
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: ${{ runner.temp }}/cache
          key: ${{ matrix.group }}-${{ hashFiles('Cargo.lock', 'Cargo.toml', '.github/workflows/ci.yml') }}
      - name: Build a Debian image
        run: |
          docker build --tag ci - <<'IMAGE'
          FROM rust:1.100.1-bookworm
          COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
          COPY --from=node:26-bookworm /usr/local/ /usr/local/
          ENV DEBIAN_FRONTEND=noninteractive
          RUN rustup component add clippy rustfmt && apt-get update && apt-get install -y --no-install-recommends python3-venv
          IMAGE
      # Docker's default seccomp profile forbids the fixed addresses that the tests of in-process services need.
      # Slow stages also mount file systems, some on new loop devices. They never run for a pull request.
      - name: Run the stages
        run: |
          case $GROUP in
            lint | debug | release) access=(--security-opt seccomp=unconfined) ;;
            *) access=(--privileged --volume /dev:/dev) ;;
          esac
          docker run --rm --init "${access[@]}" --volume "$PWD:/checkout:ro" \
            --volume "$RUNNER_TEMP/cache/registry:/usr/local/cargo/registry" --volume "$RUNNER_TEMP/cache/target:/squall/target" ci \
            sh -c "cp -r /checkout/. /squall && /squall/.ci/run --here $GROUP"
          sudo chown -R "$USER" "$RUNNER_TEMP/cache"
