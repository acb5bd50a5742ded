//! The commands that a summary tells the user to run.

use std::path::Path;

/// The commands with which a summary ends.
pub(crate) const NEXT_STEPS: &str = "    squall run      # one seed of the first scenario
    squall sweep    # many seeds of every scenario
After a failure, use `squall replay`, `squall shrink` and `squall explain`.";

/// Returns the line of a summary that changes to `dir`, which is empty for the current directory.
pub(crate) fn change_dir(dir: &Path) -> String {
    match dir.to_string_lossy() {
        name if name == "." => String::new(),
        name => format!("    cd {}\n", squall_build::shell_quote(&name)),
    }
}
