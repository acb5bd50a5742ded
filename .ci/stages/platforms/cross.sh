#!/usr/bin/env bash
# `squall` links for macOS, and on Arm Linux, under QEMU, it gives the same runs as on x86-64.
# Set SQUALL_BINARY to compare with that executable instead of a new release build.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

squall=${SQUALL_BINARY:-}
[ -n "$squall" ] || build_release
install_debian gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user python3-pip

mac=aarch64-apple-darwin
arm=aarch64-unknown-linux-gnu
{ rustup target add $mac $arm && rustup component add llvm-tools; } || skip "cannot install the targets and LLVM's tools with rustup"
zig=$tools/zig-0.15.2/ziglang
[ -x "$zig/zig" ] || /usr/bin/python3 -m pip install --quiet --target "${zig%/*}" ziglang==0.15.2 || skip "cannot install Zig"
llvm=$(rustc --print sysroot)/lib/rustlib/x86_64-unknown-linux-gnu/bin
export CARGO_TARGET_DIR=$root/target/cross
# Optimising would take longer than the few runs below.
options=(--locked --keep-going --package squall --bin squall
  --config 'build.rustflags = ["-Copt-level=0", "-Cdebug-assertions=off", "-Dwarnings"]')

# Apple's SDK is not redistributable. Zig has the symbols of libSystem and most headers. Other libraries get empty stubs.
sdk=$tools/MacOSX.sdk
# stub FILE INSTALL_NAME: describes a library of macOS to the linker.
stub() {
  mkdir -p "$(dirname "$sdk/$1")"
  printf '%s\n' '--- !tapi-tbd' 'tbd-version: 4' 'targets: [arm64-macos]' "install-name: $2" ... >"$sdk/$1"
}
stub usr/lib/libiconv.tbd /usr/lib/libiconv.2.dylib
for name in CoreFoundation IOKit; do
  stub "System/Library/Frameworks/$name.framework/$name.tbd" "/System/Library/Frameworks/$name.framework/Versions/A/$name"
done
for name in System c m; do cp "$zig/lib/libc/darwin/libSystem.tbd" "$sdk/usr/lib/lib$name.tbd"; done
mkdir -p "$sdk/include/CommonCrypto"
echo 'enum { kCCSuccess };' >"$sdk/include/CommonCrypto/CommonCryptoError.h"
echo 'int CCRandomGenerateBytes(void *, unsigned long);' >"$sdk/include/CommonCrypto/CommonRandom.h"
printf '#!/bin/sh\nexec "%s" cc -target aarch64-macos -fno-sanitize=all -I"%s" "$@"\n' "$zig/zig" "$sdk/include" >"$sdk/cc"
chmod +x "$sdk/cc"

SDKROOT=$sdk CC_aarch64_apple_darwin=$sdk/cc AR_aarch64_apple_darwin=$llvm/llvm-ar CRATE_CC_NO_DEFAULTS=1 \
  ZIG_GLOBAL_CACHE_DIR=$CARGO_TARGET_DIR/zig CARGO_TARGET_AARCH64_APPLE_DARWIN_LINKER=$llvm/rust-lld \
  cargo rustc "${options[@]}" --target $mac -- -Clink-args='-undefined dynamic_lookup'
"$llvm/llvm-nm" -m "$CARGO_TARGET_DIR/$mac/debug/squall" >"$work/symbols"
! grep 'dynamically looked up' "$work/symbols" | grep -vE ' _k?(CF|IO)[A-Z]' ||
  fail "these symbols belong to neither libSystem, CoreFoundation nor IOKit"
# std must call madsim's versions of these, which simulate the clocks and the keys of hash maps.
for name in CCRandomGenerateBytes clock_gettime; do
  grep -q "(__TEXT,__text) .* _$name\$" "$work/symbols" || fail "the executable for macOS does not replace $name"
done

CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc cargo build "${options[@]}" --target $arm

cd "$work"
mkdir binfmt
# Runs the Arm executable. Its workers need binfmt_misc, which is mounted in a private namespace (Linux 6.7).
on_arm() {
  # shellcheck disable=SC2016 # The inner shell expands these.
  QEMU_LD_PREFIX=/usr/aarch64-linux-gnu unshare --map-root-user --mount sh -ec '
    mount -t binfmt_misc none binfmt
    printf %s ":arm:M:18:\xb7\x00::$(command -v qemu-aarch64):" >binfmt/register
    exec "$0" "$@"' "$CARGO_TARGET_DIR/$arm/debug/squall" "$@"
}
unshare --map-root-user --mount mount -t binfmt_misc none binfmt ||
  skip "cannot mount binfmt_misc in a user namespace"

digests() {
  grep -o '"digest":"[0-9a-f]\{64\}"' "$1" | sort
}

# Without the regressions, which a sweep would run first.
mkdir scenarios
ln -s "$root"/scenarios/{smoke,tutorial} scenarios
ln -s "$root/systems" .
first=(run scenarios/smoke/first.yaml --seed 1 --json)
"$squall" "${first[@]}" >expected
expect_exit 0 on_arm "${first[@]}"
expect_output "$(digests expected)"

echo '{ format: 1, name: short, duration: 2s, cluster: { nodes: 3 }, workloads: [register: { clients: 2, keys: 2, think: 50ms }],
  faults: [{ at: 1s, kill: { target: leader, power_loss: true, restart_after: 200ms } }] }' >short.yaml
sweep=(sweep short.yaml --count 2 --jobs 1)
expect_exit 0 "$squall" "${sweep[@]}"
digests reports/latest/records.jsonl >expected
for platform in '' portable; do
  SQUALL_PLATFORM=$platform expect_exit 0 on_arm "${sweep[@]}"
  digests reports/latest/records.jsonl | diff expected - || fail "the sweep on Arm has other digests"
done

# This scenario expects a violation. It has the same history on Arm, and the run from x86-64 replays there.
failing=(run scenarios/tutorial/00-broken-store.yaml)
expect_exit 0 "$squall" "${failing[@]}" --reports x86
expect_exit 0 on_arm "${failing[@]}" --reports arm
expect_output INVALID
cmp {x86,arm}/latest/*/*/history.jsonl
grep -q '</html>' arm/latest/*/*/report.html || fail "the report on Arm is incomplete"
expect_exit 1 on_arm replay x86/latest/*/0
expect_output INVALID
expect_exit 1 on_arm check scenarios/tutorial/a-history.edn --model register --memory-limit 1GB
expect_output INVALID

for line in "run short.yaml --system systems/etcd.yaml" "sweep short.yaml --system systems/etcd.yaml" "test -- true"; do
  # shellcheck disable=SC2086 # The line holds several arguments.
  expect_exit 2 on_arm $line
  expect_output 'only on Linux on x86-64'
done
expect_exit 1 on_arm doctor
expect_output 'only on Linux on x86-64'
expect_exit 1 qemu-x86_64 "$squall" doctor
expect_output 'under an emulator'
! grep -E 'seccomp profile|SYS_PTRACE' output || fail "doctor's advice does not help under an emulator"
