# shellcheck shell=bash
# Settings and helpers for the stages. Sourcing this file changes to the top directory and creates the scratch directory $work.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
root=$PWD
tools=$root/target/ci-tools
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# These would replace the flags in .cargo/config.toml.
unset RUSTFLAGS CARGO_ENCODED_RUSTFLAGS RUSTDOCFLAGS CARGO_BUILD_RUSTFLAGS
# Every workspace shares one target directory and omits debug info, as the root does.
# Nothing is edited and rebuilt here, so incremental state would be wasted.
export CARGO_TARGET_DIR=$root/target CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false CARGO_TERM_COLOR=never
# Squall runs with its defaults. Each stage has its own cache of probe runs and images, and other tools keep theirs.
unset SQUALL_CACHE SQUALL_CAUSES
export GOCACHE=${GOCACHE:-$tools/go-cache} PIP_CACHE_DIR=${PIP_CACHE_DIR:-$tools/pip-cache} XDG_CACHE_HOME=$work/cache

fail() {
  echo "error: $*" >&2
  exit 1
}

# Ends the stage because a tool is missing. .ci/run shows the reason and fails.
skip() {
  echo "SKIPPED: $*" >&2
  exit 77
}

# expect_exit CODE COMMAND...: runs a command with its output in $work/output, and fails unless it exits with exactly CODE.
expect_exit() {
  local expected=$1 status=0
  shift
  "$@" >"$work/output" 2>&1 || status=$?
  [ "$status" = "$expected" ] || { cat "$work/output"; fail "expected exit code $expected, got $status: $*"; }
}

# expect_output TEXT: fails unless the last `expect_exit` printed TEXT.
expect_output() {
  grep -qF -- "$1" "$work/output" || { cat "$work/output"; fail "the output does not contain: $1"; }
}

# Fails unless the last command's output lists a bug with a fingerprint that starts with the text.
expect_failure() {
  grep -qE -- "^FAIL  (.*, )?$1" "$work/output" || { cat "$work/output"; fail "no bug has the fingerprint $1"; }
}

# saved_run FINGERPRINT: prints the saved run that the last sweep lists for it, as opposed to its reduced run in `cause`.
saved_run() {
  awk -v failure="^FAIL  .*$1" '$0 ~ failure { found = 1 } found && $1 == "squall" && $2 ~ /^(replay|explain)$/ { sub(/\/cause$/, "", $NF); print $NF; exit }' "$work/output"
}

# Runs a command with an empty RUSTFLAGS, so that cargo builds as it does for production.
without_flags() {
  RUSTFLAGS='' "$@"
}

# Builds the release binary and sets $squall to a copy that later builds cannot replace.
build_release() {
  cargo build --release --locked
  squall=$work/bin/squall
  install -D target/release/squall "$squall"
}

# Builds the release server and sets $node to a copy of squall-node, with squall-ctl next to it.
build_release_server() {
  cargo build --release --locked --package squall-server
  node=$work/bin/squall-node
  install -D -t "$(dirname "$node")" target/release/squall-{node,ctl}
}

# Builds target/debug/{squall,squall-node,squall-ctl} with the features of the test build, so that its artifacts are reused.
build_debug() {
  cargo test --workspace --locked --no-run --quiet
}

# install_debian PACKAGE...: installs packages, unless all of them are installed.
install_debian() {
  local install=(apt-get install -y --no-install-recommends "$@")
  dpkg -s "$@" >/dev/null 2>&1 || { "${install[@]}" || { apt-get update && "${install[@]}"; }; } >/dev/null || skip "cannot install $*"
}

# Installs what a stage needs to get packages from PyPI and npm.
install_package_managers() {
  install_debian curl python3-venv
  [ "$(node --print 'parseInt(process.versions.node) >= 26')" = true ] || skip "this needs Node.js 26 or newer, with npm"
}

# Puts the programs of Debian's PostgreSQL on PATH.
use_postgresql() {
  local dir
  for dir in /usr/lib/postgresql/*/bin; do PATH=$dir:$PATH; done
}

# install_conda PACKAGE VERSION: installs a package from conda-forge into $tools/PACKAGE-VERSION, unless it is there.
install_conda() {
  local prefix=$tools/$1-$2
  [ ! -e "$prefix/installed" ] || return 0
  rm -rf "$prefix"
  micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge "$1=$2" || skip "cannot install $1 $2 with micromamba"
  touch "$prefix/installed"
}

# Sets SQUALL_ETCD_34 and SQUALL_ETCD_35 to directories with the etcd of two Debian releases.
fetch_etcd() {
  unpack_debian bookworm "$tools/etcd34" etcd-server etcd-client
  unpack_debian trixie "$tools/etcd35" etcd-server etcd-client
  export SQUALL_ETCD_34=$tools/etcd34/usr/bin SQUALL_ETCD_35=$tools/etcd35/usr/bin
}

# unpack_debian RELEASE DIR PACKAGE...: unpacks packages of a Debian release into DIR, unless they are there. It downloads them from the
# configured mirror, and installs nothing.
unpack_debian() {
  local release=$1 dir=$2 mirror package
  shift 2
  [ "$(cat "$dir/unpacked" 2>/dev/null)" != "$release $*" ] || return 0
  rm -rf "$dir"
  mirror=$(debian_mirror)
  [ -n "$mirror" ] || { apt-get update >/dev/null && mirror=$(debian_mirror); } || true
  [ -n "$mirror" ] || skip "apt has no Debian mirror"
  mkdir -p "$dir/apt/lists/partial" "$dir/apt/cache/archives/partial"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $release main" >"$dir/apt/sources"
  local apt=(apt-get -o Dir::Etc::SourceList="$dir/apt/sources" -o Dir::Etc::SourceParts=/dev/null -o Dir::State::Lists="$dir/apt/lists"
    -o Dir::Cache="$dir/apt/cache" -o APT::Sandbox::User=root)
  (cd "$dir" && "${apt[@]}" update >/dev/null && "${apt[@]}" download "$@" >/dev/null) ||
    skip "cannot download $* from Debian $release"
  for package in "$dir"/*.deb; do dpkg -x "$package" "$dir"; done
  echo "$release $*" >"$dir/unpacked"
}

# Prints the URL of the main archive, as opposed to that of security updates.
debian_mirror() {
  { apt-cache policy etcd-server || true; } | sed -n '/-security/!s/.* \(http[^ ]*\) .*/\1/p' | sed -n 1p
}
