#!/usr/bin/env bash
# Files and programs of earlier releases still work.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

expect_exit 0 cargo test --workspace --locked --tests -- compat:: compat_tests::
programs=$(grep -c '^test result: ok. [1-9]' "$work/output" || true)
[ "$programs" -ge 3 ] || fail "expected compatibility tests of squall, squall-server and squall-linear, but only $programs programs ran any"

# Only the manifests change: their paths point to this checkout, and their profiles are dropped so that artifacts are shared.
frozen=$root/target/frozen
rm -rf "$frozen"
cp -r .ci/fixtures/6ceb66f/programs "$frozen"
for release in eedefd9c 3c40734a; do cp -r ".ci/fixtures/$release/programs" "$frozen/$release"; done
find "$frozen" -name Cargo.toml -exec sed -i "s|\"SQUALL/|\"$root/|; s|\"\.\./\.\./|\"$root/sim/|; /^\[profile/,\$d" {} +
for program in template pack linear-docs eedefd9c 3c40734a; do cp Cargo.lock "$frozen/$program"; done

for program in template worked pack eedefd9c 3c40734a; do
  echo "checking the frozen $program"
  cargo check --quiet --manifest-path "$frozen/$program/Cargo.toml" --workspace --lib --bins --examples
done
echo "checking the frozen services for production"
without_flags cargo check --quiet --manifest-path "$frozen/template/Cargo.toml" --package ledger
without_flags cargo check --quiet --manifest-path "$frozen/worked/Cargo.toml" --package raftkv --package quorumkv
cargo test --quiet --manifest-path "$frozen/linear-docs/Cargo.toml" --doc
