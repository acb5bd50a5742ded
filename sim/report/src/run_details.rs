//! The description of one run: its system, and the fingerprints of its findings.

use crate::{BinaryDetails, FailureSummary, hints::Hints, plain::flat};

/// Makes the reports that use `details` name this system. See [`system_label`].
pub fn set_system(details: &mut BinaryDetails, system: &str, system_file: Option<&str>) {
    details.system = Some((system.to_string(), system_file.map(str::to_string)));
}

/// Makes the text report that uses `details` list each parameter's name, value and default.
pub fn set_params(details: &mut BinaryDetails, params: &[[&str; 3]]) {
    let describe =
        |[name, value, default]: &[&str; 3]| format!("{name}={value} (default {default})");
    details.hints.varied = params.iter().map(describe).collect();
}

/// Makes the text report that uses `details` omit what most readers do not need.
pub fn set_brief(details: &mut BinaryDetails) {
    details.is_brief = true;
}

/// Describes both attempts of a request that a service repeated before the main violation.
pub fn retry_rows(summary: &FailureSummary) -> Vec<String> {
    let hints = summary.violations.first().map(|it| summary.hints_on(it));
    Vec::from_iter(
        hints
            .iter()
            .flat_map(Hints::retry_rows)
            .map(|it| flat(&it).to_string()),
    )
}
