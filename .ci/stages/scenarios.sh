#!/usr/bin/env bash
# Every scenario passes lint, and an independent validator agrees with the schema.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

install_debian python3-venv
build_debug
# The benchmarks and the Compose example have other YAML files, and their own stages run their scenarios.
shopt -s extglob
target/debug/squall lint scenarios systems/!(benchmark|mutants|real-bugs|tickets|*.json|*.md) systems/benchmark/*/system.yaml
target/debug/squall lint scenarios/binaries --system systems/etcd-upgrade.yaml
target/debug/squall schema --system-file | diff - systems/schema.json
target/debug/squall schema | diff - scenarios/schema.json
# This test leaves its invalid scenarios in target/tmp, where the validator reads them.
expect_exit 0 cargo test --workspace --locked --test etcd diagnostics::corpus_matches_snapshot
.ci/schema
