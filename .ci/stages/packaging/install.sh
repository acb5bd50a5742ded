#!/usr/bin/env bash
# Squall installed from git, its packages, the tarball and the wheel works outside the checkout.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

# check_installation BIN-DIR: uses only that binary, in an empty directory.
check_installation() (
  cd "$(mktemp -d "$work/user.XXXXXX")"
  PATH=$1:$PATH
  squall examples
  expect_exit 0 squall run scenarios/smoke/first.yaml --seed 1
  expect_output 'VALID  first (seed 1, 5 nodes'
  expect_exit 0 squall sweep scenarios/nightly/swarm-kv.yaml --count 2
  expect_exit 0 squall run scenarios/tutorial/00-broken-store.yaml --save
  expect_output 'squall replay reports/'
  expect_exit 1 squall replay reports/latest/00-broken-store/0
  expect_output INVALID
  expect_exit 0 squall shrink reports/latest/00-broken-store/0 --out small.yaml
  expect_exit 1 squall replay small.yaml
  expect_exit 2 squall tune scenarios/nightly
  expect_output 'needs its sources'
  echo "$1/squall runs, sweeps, replays and shrinks"
)

echo "From a git URL"
(
  # Only the tarball and the wheel are optimised, because they reuse the release build.
  export CARGO_INSTALL_ROOT=$work/git CARGO_TARGET_DIR=$root/target/install CARGO_PROFILE_RELEASE_OPT_LEVEL=0
  expect_exit 101 without_flags cargo install --locked --git "file://$PWD" squall
  expect_output "RUSTFLAGS=\"--cfg madsim\" cargo install --locked --git file://$PWD squall"
  RUSTFLAGS="--cfg madsim" cargo install --locked --git "file://$PWD" squall
)
check_installation "$work/git/bin"
"$work/git/bin/squall" init "$work/project"
grep -F "git = \"file://$PWD\", rev = \"$(git rev-parse HEAD)\"" "$work/project/harness/Cargo.toml"

echo "From the tarball"
rm -rf target/dist
tarball=$(cargo xtask dist)
mkdir "$work/dist"
tar -xzf "$tarball" -C "$work/dist" --strip-components 1
check_installation "$work/dist/bin"
"$work/dist/bin/squall-node" --version
"$work/dist/bin/squall-ctl" --help >/dev/null
for file in bash-completion/completions/squall zsh/site-functions/_squall doc/squall/LICENSE-{MIT,APACHE,THIRD-PARTY}; do
  [ -s "$work/dist/share/$file" ] || fail "the tarball has no share/$file"
done

echo "From the wheel, without cargo"
install_debian python3-venv unzip
python3 -m venv "$work/venv"
(
  PATH=$work/venv/bin:/usr/bin:/bin
  if command -v cargo; then fail "cargo is still on PATH"; fi
  pip install target/dist/squall-*.whl
  check_installation "$work/venv/bin"
  for release in "$root"/target/dist/*; do
    cd "$(mktemp -d "$work/job.XXXXXX")"
    squall night init --scheduler cron --count 1 --release "$release" "$root/scenarios/tutorial/01-no-faults.yaml"
    expect_exit 0 env PATH=/usr/bin:/bin ./squall-night.sh
  done
)

echo "From the packages"
rm -f target/package/*.crate
# Cargo's own verification builds each package separately, which takes minutes. The two builds below cover every published crate.
cargo package --workspace --locked --allow-dirty --no-verify
# A directory with the packages and their dependencies stands in for the registry.
registry=$work/registry
cargo vendor --quiet --locked --versioned-dirs "$registry" >/dev/null
for package in target/package/*.crate; do
  tar -xzf "$package" -C "$registry"
  printf '{"files":{},"package":"%s"}' "$(sha256sum "$package" | cut -d ' ' -f 1)" >"$registry/$(basename "$package" .crate)/.cargo-checksum.json"
done
from_packages() {
  RUSTFLAGS="--cfg madsim" cargo "$@" --config 'source.crates-io.replace-with="packages"' --config "source.packages.directory=\"$registry\""
}
cd "$work"
from_packages install --locked --debug --root "$work/packages" squall
check_installation "$work/packages/bin"
cargo new --quiet --vcs none consumer
printf 'squall = { version = "0.1", default-features = false, features = ["tonic"] }\nsquall-server = "0.1"\n' >>consumer/Cargo.toml
from_packages check --manifest-path consumer/Cargo.toml
