//! The description of one run: its system, and the fingerprints of its findings.

use crate::BinaryDetails;

pub use crate::{
    binaries::{declare_own_system, system_label},
    bugs::family_of,
    cause::{cause_of, fingerprint_of},
    evidence::{FailingOperations, add_new_lines, story_text},
};

/// Makes the reports that use `details` name this system. See [`system_label`].
pub fn set_system(details: &mut BinaryDetails, system: &str, system_file: Option<&str>) {
    details.system = Some((system.to_string(), system_file.map(str::to_string)));
}
