//! The description of one run: its system, and the fingerprints of its findings.

use crate::{BinaryDetails, cause};
use squall_judge::{Verdict, internal::Finding};

pub use crate::{
    binaries::system_label,
    cause::{cause_of, fingerprint_of},
};

/// Makes the reports that use `details` name this system. See [`system_label`].
pub fn set_system(details: &mut BinaryDetails, system: &str, system_file: Option<&str>) {
    details.system = Some((system.to_string(), system_file.map(str::to_string)));
}

/// Returns the fingerprint of a run with these verdicts and their
/// [`findings`](squall_judge::internal::findings), or `None` if it is valid.
pub fn run_fingerprint(
    verdicts: &[(&'static str, Verdict)],
    findings: &[Finding],
) -> Option<String> {
    cause::of_run(crate::fingerprint(verdicts), verdicts, findings)
}
