//! The operating system and CPU that the supervisor needs.

pub(crate) const PROBLEM: &str = "unmodified binaries run only on Linux on x86-64: use such a \
    computer, or a virtual machine that emulates a whole one. An amd64 container on an Arm CPU is \
    not enough. The built-in systems and `squall check` work here";

/// Checks that this build has the supervisor. Unlike [`check_requirements`](crate::check_requirements),
/// it starts no process.
///
/// # Errors
/// Names the platform that programs need.
pub fn check_platform() -> Result<(), &'static str> {
    if cfg!(all(target_os = "linux", target_arch = "x86_64")) {
        Ok(())
    } else {
        Err(PROBLEM)
    }
}
