//! Items that only Squall's own crates use. They may change in any release.

use crate::Scenario;

/// Returns whether the scenario runs on a built-in system only because it is the default: it has no
/// `system` key, and was not parsed for a system file.
pub fn uses_default_system(scenario: &Scenario) -> bool {
    !scenario.names_system && scenario.system_file().is_none()
}
