# shellcheck shell=bash
# For the `install VERSION DIR` scripts of the replicated systems. VERSION is a release of the library, with -f1 for the fix
# in its patch, and then -mN for its mutant N.
set -euo pipefail
version=${1:?usage: install VERSION DIR}
dir=$(realpath -m "${2:?usage: install VERSION DIR}")
system=$(realpath "$(dirname "$0")")
[[ $version =~ ^([0-9.]+)(-f(1))?(-m([1-9]))?$ ]] || { echo "error: the version $version is not RELEASE[-f1][-mN]" >&2 && exit 1; }
release=${BASH_REMATCH[1]} fixed=${BASH_REMATCH[3]:-0} mutant=${BASH_REMATCH[5]:-0}

# install_server CRATE [CARGO_OPTION...]: builds the system's server with that release of CRATE.
# A release with a patch in mutants/ has one executable, which reads the suffixes from the environment.
install_server() {
  local crate=$1 patch=$system/mutants/$release.patch
  # The versions share their builds, so the paths must not change.
  local build=$dir/../cargo-build/${system##*/}-$release target=$dir/../cargo-target
  if [ "$mutant" != 0 ] && ! grep -qsF "mutant($mutant)" "$patch"; then
    echo "error: $patch has no mutant $mutant" >&2 && return 1
  fi
  if [ "$fixed" != 0 ] && ! grep -qsF "fixed()" "$patch"; then
    echo "error: $patch has no fix" >&2 && return 1
  fi
  mkdir -p "$dir" "$build"
  cd "$build"
  sed -e "/^$crate =/s/\"=[^\"]*\"/\"=$release\"/" -e "s|\"src/main.rs\"|\"$system/src/main.rs\"|" \
    -e "s/^name = \"server\"/name = \"${system##*/}-${release//./-}\"/" "$system/Cargo.toml" >Cargo.toml
  if [ -e "$patch" ]; then
    if ! cmp -s "$patch" applied.patch; then
      rm -rf vendor library Cargo.lock
      cargo vendor --quiet >/dev/null
      mv "vendor/$crate" library
      rm -r vendor
      patch --quiet --strip 1 --directory library <"$patch"
      cp "$patch" applied.patch
    fi
    printf '%s\n' '[patch.crates-io]' "$crate = { path = \"library\" }" >>Cargo.toml
  fi
  RUSTFLAGS=--cap-lints=allow cargo build --quiet --release --target-dir "$target" "${@:2}"
  cp "$target/release/${system##*/}-${release//./-}" "$dir/server"
  { cat "$system/system.yaml" && echo "env: { FIXED: \"$fixed\", MUTANT: \"$mutant\" }"; } >"$dir/system.yaml"
}
