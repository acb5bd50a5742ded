# shellcheck shell=bash
# Functions for the `install VERSION DIR` scripts of storage libraries. Each builds DIR/server from a shared front end and the
# system's own store, and writes DIR/system.yaml.
set -euo pipefail
version=${1:?usage: install VERSION DIR}
dir=$(realpath -m "${2:?usage: install VERSION DIR}")
system=$(realpath "$(dirname "$0")")
shared=$system/../shared
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
mkdir -p "$dir"

# install_rust CRATE [DEPENDENCY...]: each further dependency is a line of Cargo.toml.
install_rust() {
  # The versions share the builds of their dependencies.
  local target=$dir/../cargo-target
  cp "$system/main.rs" "$shared/http.rs" "$build"
  printf '%s\n' '[package]' 'name = "server"' 'edition = "2021"' '[[bin]]' 'name = "server"' 'path = "main.rs"' \
    '[profile.release]' 'opt-level = 1' 'debug = "line-tables-only"' '[workspace]' \
    '[dependencies]' "$1 = \"=$version\"" "${@:2}" >"$build/Cargo.toml"
  (cd "$build" && cargo build --quiet --release --target-dir "$target")
  cp "$target/release/server" "$dir"
  cat "$system/system.yaml" "$shared/store.yaml" >"$dir/system.yaml"
}

# install_go PACKAGE [DEPENDENCY...]: takes the libraries from Debian 12, without installing them.
install_go() {
  local lists=$dir/../debian-bookworm mirror package
  # shellcheck disable=SC2016 # This is apt's own syntax.
  mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep -E '/debian/?$' | sed -n 1p)
  mkdir -p "$lists/partial"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror bookworm main" >"$build/sources.list"
  local apt=(apt-get -qq -o Dir::Etc::SourceList="$build/sources.list" -o Dir::Etc::SourceParts=/dev/null -o Dir::State::Lists="$lists"
    -o Dir::State::status=/dev/null -o Dir::Cache="$build" -o APT::Sandbox::User=root)
  (cd "$build" && "${apt[@]}" update && "${apt[@]}" download "$@")
  [[ $(dpkg-deb --field "$build/$1"_*.deb Version) == *"$version"* ]] || { echo "error: Debian 12 does not have $1 $version" >&2 && exit 1; }
  for package in "$build"/*.deb; do dpkg-deb --extract "$package" "$build"; done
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
