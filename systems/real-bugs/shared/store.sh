# shellcheck shell=bash
# Functions for the `install VERSION DIR` scripts of storage libraries. Each builds DIR/server from a shared front end and the
# system's own store, and writes DIR/system.yaml.
set -euo pipefail
version=${1:?usage: install VERSION DIR}
dir=$(realpath -m "${2:?usage: install VERSION DIR}")
system=$(realpath "$(dirname "$0")")
shared=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
# shellcheck source=systems/real-bugs/debian.sh
source "$shared/../debian.sh"
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
mkdir -p "$dir"

# install_rust CRATE [DEPENDENCY...]: each further dependency is a line of Cargo.toml.
install_rust() {
  # The versions share the builds of their dependencies.
  local target=$dir/../cargo-target
  printf '%s\n' '[package]' 'name = "server"' 'edition = "2021"' '[[bin]]' 'name = "server"' "path = \"$system/main.rs\"" \
    '[profile.release]' 'opt-level = 1' 'debug = "line-tables-only"' '[workspace]' \
    '[dependencies]' "$1 = \"=$version\"" "${@:2}" >"$build/Cargo.toml"
  (cd "$build" && cargo build --quiet --release --target-dir "$target")
  cp "$target/release/server" "$dir"
  cat "$system/system.yaml" "$shared/store.yaml" >"$dir/system.yaml"
}

# install_go DEBIAN_VERSION PACKAGE [DEPENDENCY...]: takes the libraries from Debian 12, and applies fixes/VERSION.patch if it exists.
install_go() {
  unpack_debian bookworm "$build" "$@"
  [ ! -e "$system/fixes/$version.patch" ] || patch --quiet --strip 1 --directory "$build/usr/share/gocode/src" <"$system/fixes/$version.patch"
  mkdir "$build/server"
  cp "$system/store.go" "$shared/http.go" "$build/server"
  (
    cd "$build/server"
    export GO111MODULE=off GOPATH=$build/usr/share/gocode CGO_ENABLED=0
    go build -trimpath -o "$dir/server" .
    go vet -trimpath .
  )
  cat "$system/system.yaml" "$shared/store.yaml" >"$dir/system.yaml"
}
