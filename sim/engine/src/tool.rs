//! Runs external tools, such as git and rustc.

use crate::Error;
use std::{path::Path, process::Command};

/// Runs a command to completion, and returns its standard output without surrounding white space.
///
/// Fails with [`Error::Tool`] if the command exits unsuccessfully.
pub(crate) fn output(command: &mut Command) -> Result<String, Error> {
    let output = command.output();
    let output = output.map_err(Error::io(Path::new(command.get_program())))?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_string();
    if output.status.success() {
        return Ok(text(&output.stdout));
    }
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let words: Vec<_> = words.map(|word| word.to_string_lossy()).collect();
    Err(Error::Tool {
        command: words.join(" "),
        stderr: text(&output.stderr),
    })
}
