# shellcheck shell=bash
# Functions for the `install` keys of the lists. Each works in the current directory, which starts empty.
# shellcheck source=systems/real-bugs/debian.sh
source "$(dirname "${BASH_SOURCE[0]}")/../debian.sh"

# from_pypi PACKAGE VERSION [REQUIREMENT...]: unpacks the source distribution, and installs it into venv/ with pytest.
from_pypi() {
  python3 -m venv venv
  venv/bin/pip --quiet download --no-deps --no-binary "$1" --dest download "$1==$2"
  tar xf download/*.tar.gz --strip-components 1
  rm -r download
  venv/bin/pip --quiet install pytest==8.3.5 --editable . "${@:3}"
}

# from_crates CRATE VERSION: unpacks the crate.
from_crates() {
  cargo info --quiet "$1@$2" >/dev/null
  tar xf "$(find "${CARGO_HOME:-$HOME/.cargo}/registry/cache" -name "$1-$2.crate" -print -quit)" --strip-components 1
}

# from_debian_source RELEASE PACKAGE VERSION: unpacks the upstream archive of a source package, without Debian's patches.
from_debian_source() {
  local mirror work
  mirror=$(apt-cache policy hello | sed -n '/-security/!s/.* \(http[^ ]*\) .*/\1/p' | sed -n 1p)
  [ -n "$mirror" ] || { echo "error: apt has no mirror; run apt-get update" >&2 && return 1; }
  work=$(mktemp -d)
  mkdir -p "$work/lists/partial" "$work/cache/archives/partial"
  echo "deb-src [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $1 main" >"$work/sources"
  local apt=(apt-get -qq -o Dir::Etc::SourceList="$work/sources" -o Dir::Etc::SourceParts=/dev/null -o Dir::State::Lists="$work/lists"
    -o Dir::State::Status=/dev/null -o Dir::Cache="$work/cache" -o APT::Sandbox::User=root)
  (cd "$work" && "${apt[@]}" update && "${apt[@]}" source --download-only --tar-only "$2")
  tar xf "$work/$2_$3".orig.tar.* --strip-components 1
  rm -r "$work"
}

# drop_dev_dependencies: shortens the build of a test that uses none of the crate's development dependencies.
drop_dev_dependencies() {
  awk '/^\[/ { drop = /dev-dependencies/ } !drop' Cargo.toml >Cargo.toml.new
  mv Cargo.toml.new Cargo.toml
}

# build_rust ARGUMENT...: builds the one test binary that these arguments of `cargo test` select, as ./test.
build_rust() {
  local binary
  # The crates share the builds of their dependencies.
  binary=$(cargo test --quiet --no-run --target-dir ../cargo-target --message-format json-render-diagnostics "$@" |
    sed -n 's/.*"executable":"\([^"]*\)".*/\1/p')
  cp "$binary" test
}

# build_go IMPORT_PATH: builds the tests of a package that `unpack_debian` has put here, as ./test.
build_go() {
  GO111MODULE=off GOPATH=$PWD/usr/share/gocode go test -c -vet=off -o test "$1"
}
