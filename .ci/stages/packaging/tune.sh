#!/usr/bin/env bash
# The test of `squall tune`, which needs llvm-profdata.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

if [ -z "${LLVM_PROFDATA:-}" ] && ! timeout 120 rustup component add llvm-tools 2>/dev/null; then
  # Profiles can only be read by the compiler's own major version of LLVM.
  llvm=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
  install_conda llvm-tools "$llvm"
  export LLVM_PROFDATA=$tools/llvm-tools-$llvm/bin/llvm-profdata
fi
expect_exit 0 cargo test --workspace --locked --test commands -- --ignored tune_
grep '^test result: ok. [1-9]' "$work/output" || fail "the test did not run"
