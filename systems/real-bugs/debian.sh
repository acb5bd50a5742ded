# shellcheck shell=bash
# For the install scripts of programs and libraries that come from Debian.

# unpack_debian RELEASE DIR VERSION PACKAGE [DEPENDENCY...]: unpacks packages of a Debian release into DIR, from the configured
# mirror. It installs nothing, and fails unless PACKAGE has this upstream version.
unpack_debian() {
  local release=$1 dir=$2 version=$3 package=$4 mirror work found file
  mirror=$(apt-cache policy "$package" | sed -n '/-security/!s/.* \(http[^ ]*\) .*/\1/p' | sed -n 1p)
  [ -n "$mirror" ] || { echo "error: apt has no mirror with $package; run apt-get update" >&2 && return 1; }
  work=$(mktemp -d)
  mkdir -p "$work/lists/partial" "$work/cache/archives/partial" "$dir"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $release main" >"$work/sources"
  local apt=(apt-get -qq -o Dir::Etc::SourceList="$work/sources" -o Dir::Etc::SourceParts=/dev/null -o Dir::State::Lists="$work/lists"
    -o Dir::State::Status=/dev/null -o Dir::Cache="$work/cache" -o APT::Sandbox::User=root)
  (cd "$work" && "${apt[@]}" update && "${apt[@]}" download "${@:4}")
  found=$(dpkg-deb --field "$work/$package"_*.deb Version)
  for file in "$work"/*.deb; do dpkg -x "$file" "$dir"; done
  rm -r "$work"
  [[ $found = "$version"[-+]* ]] || { echo "error: Debian $release has $package $found, not $version" >&2 && return 1; }
}
