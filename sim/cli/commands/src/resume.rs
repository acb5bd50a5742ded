//! Restores the options with which a resumed sweep had selected its system.
//!
//! A sweep's directory may come from anywhere, so it never chooses a program. It only chooses among
//! the values that the system file allows for its parameters.

use crate::{invocation::Invocation, system_file::SystemOptions};
use squall_engine::{Error, sweep::PreparedSweep};
use squall_report::CommandLine;
use std::{fs, path::Path};

/// Returns `options` with the parameters of the sweep in `dir`, except those that they set themselves.
///
/// Fails with the arguments to add if the sweep had an option that names a program, and the user has not
/// repeated it.
pub(crate) fn system_options(
    dir: &Path,
    given: &Invocation,
    options: SystemOptions,
) -> Result<SystemOptions, Error> {
    let present = options.as_arguments();
    let mut settings = Vec::new();
    let mut missing = Vec::new();
    for (name, value) in PreparedSweep::resumed_system_options(dir) {
        let current = present.iter().find(|(other, _)| *other == name);
        let is_missing = match (name.as_str(), current) {
            ("--set", _) => {
                settings.push(value);
                continue;
            }
            ("--system", Some((_, of_project))) if given.lacks("system") => {
                is_other_file(value.as_ref(), of_project)
            }
            (_, current) => current.is_none(),
        };
        if is_missing {
            missing.push(format!(
                "{} {}",
                name.escape_debug(),
                CommandLine::quote(&value)
            ));
        }
    }
    if !missing.is_empty() {
        return Err(Error::Usage(format!(
            "to resume this sweep, add `{}` as when it was started. A saved sweep never starts a \
             program by itself",
            missing.join(" ")
        )));
    }
    Ok(options.or_settings(settings))
}

/// Returns true if `recorded` exists and is not `current`. A sweep that was started in another directory
/// has paths that do not exist here.
fn is_other_file(recorded: &Path, current: &Path) -> bool {
    fs::canonicalize(recorded).is_ok_and(|real| fs::canonicalize(current).ok() != Some(real))
}
