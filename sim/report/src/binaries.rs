//! The parts of reports that exist only for runs of unmodified binaries.

use crate::plain::flat;
use squall_wire::TraceEvent;
use std::collections::BTreeMap;

/// The information about a run of unmodified binaries that is not in its history. The default value
/// is empty, and adds nothing to a report.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct BinaryDetails {
    /// The inputs of the run besides its plan, such as the hashes of the binaries.
    pub environment: BTreeMap<String, String>,
    /// The lines that the nodes wrote to standard output and standard error, in order of time.
    pub output: Vec<TraceEvent>,
}

/// Returns a line for each entry of `environment` that identifies an executable.
pub(crate) fn executable_lines(environment: &BTreeMap<String, String>) -> String {
    let executables = environment
        .iter()
        .filter(|(key, _)| key.split(' ').any(|word| word == "executable"));
    executables
        .map(|(key, value)| format!("{:<11} {}\n", flat(key), flat(value)))
        .collect()
}
