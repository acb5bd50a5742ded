#!/usr/bin/env bash
# The frozen programs of earlier releases compile. The `compat` tests check their stored files, flags and JSON keys.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

frozen=$root/target/frozen
rm -rf "$frozen"
mkdir -p "$root/target"
cp -r .ci/fixtures/6ceb66f/programs "$frozen"
later=(eedefd9c 3c40734a d832eaf0)
for release in "${later[@]}"; do cp -r ".ci/fixtures/$release/programs" "$frozen/$release"; done

# Only the manifests change. Their paths point to this checkout, and all programs join one workspace, so that Squall and its
# dependencies are checked once. Packages get their release as a suffix where their names would collide.
cd "$frozen"
find . -name Cargo.toml -exec sed -i "s|\"SQUALL/|\"$root/|; s|\"\.\./\.\./|\"$root/sim/|; /^\[profile/,\$d" {} +
sed -i '/^\[workspace\]$/d' {pack,linear-docs,d832eaf0/harness}/Cargo.toml
for release in "${later[@]}"; do
  rm "$release/Cargo.toml"
  sed -i -E "/^\[package\]/,/^name/s/^(name = \"[^\"]*)/\1-$release/; s/^ledger = \{/& package = \"ledger-$release\",/" "$release"/*/Cargo.toml
done
members=$(find . -name Cargo.toml -exec grep -l '^\[package\]' {} + | sed 's|^\./\(.*\)/Cargo.toml|"\1",|' | tr -d '\n')
sed "s|^members = .*|members = [$members]|; s|path = \"service\"|path = \"template/service\"|" template/Cargo.toml >Cargo.toml
rm {template,worked}/Cargo.toml
# Dependencies have the checkout's versions, or else those that the worked example locked.
awk -F '"' -v RS= -v ORS='\n\n' '{ split($4, version, ".") } !seen[$2, version[1], version[1] ? "" : version[2]]++' \
  "$root/Cargo.lock" worked/Cargo.lock >Cargo.lock

# With the checkout's profile, the macros and most other dependencies are those that the stage `clippy` has compiled.
awk '/^\[/ { is_dev = /^\[profile\.dev[].]/ } is_dev' "$root/Cargo.toml" >"$work/profile.toml"
cargo check --quiet --config "$work/profile.toml" --workspace --lib --bins --examples
cargo test --quiet --package linear-docs --doc

# `library/features` passes this argument, because a build without the simulator shares no dependency with the others.
[ "${1:-}" != production ] || without_flags cargo check --quiet --package ledger --package raftkv --package quorumkv
