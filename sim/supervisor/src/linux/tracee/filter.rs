//! The seccomp filter, which lets a few system calls reach the kernel and traps all others.

use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule, TargetArch,
};
use std::sync::LazyLock;

const VALID: &str = "the seccomp filter must be valid";

/// Returns a rule that matches if the bits `mask` of argument `index` equal `value`.
fn bits_equal(index: u8, mask: i32, value: i32) -> Vec<SeccompRule> {
    let compare = SeccompCmpOp::MaskedEq(mask as u64);
    let condition = SeccompCondition::new(index, SeccompCmpArgLen::Dword, compare, value as u64);
    vec![SeccompRule::new(vec![condition.expect(VALID)]).expect(VALID)]
}

/// The filter. The calls that it lets through affect only the program's own memory and signal
/// frames, and their results are the same in every run.
pub(super) static FILTER: LazyLock<BpfProgram> = LazyLock::new(|| {
    let host_dependent = libc::MAP_HUGETLB | libc::MAP_LOCKED;
    let anonymous = bits_equal(3, libc::MAP_ANONYMOUS | host_dependent, libc::MAP_ANONYMOUS);
    let allowed = [
        (libc::SYS_brk, vec![]),
        (libc::SYS_mmap, anonymous),
        (libc::SYS_mprotect, bits_equal(2, libc::PROT_WRITE, 0)),
        (libc::SYS_munmap, vec![]),
        (libc::SYS_rt_sigreturn, vec![]),
        (libc::SYS_sigaltstack, vec![]),
    ];
    let (trap, allow) = (SeccompAction::Trace(0), SeccompAction::Allow);
    let filter = SeccompFilter::new(allowed.into(), trap, allow, TargetArch::x86_64);
    filter.expect(VALID).try_into().expect(VALID)
});
