//! Integration tests of squall-harness. They share one binary, because each separate test binary
//! would have to link all of Squall.

#[cfg(all(feature = "binary", target_os = "linux", target_arch = "x86_64"))]
mod binary;
mod features;
mod generic;
mod hazards;
mod init;
mod lasting_errors;
mod ledger;
mod message_faults;
mod stalls;
mod test_support;
mod tolerance;
mod values;
mod verdicts;
