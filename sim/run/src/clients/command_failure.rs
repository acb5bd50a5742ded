//! The result of a command that did not succeed.

use std::fmt;

/// The failure of a command. It displays as a phrase that follows the command's name.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CommandFailure {
    /// A phrase such as `exited with code 1`.
    pub reason: String,
    /// The lines that the command printed. Those in the middle of a long output are left out.
    pub output: Vec<String>,
    /// The index in `output` of the first relevant error.
    error_index: Option<u16>,
    /// True if the command itself reported the failure, and false if it could not run to its end.
    pub is_conclusive: bool,
    /// True if the command was killed at its timeout, and no attempt had ended.
    pub has_hung: bool,
    /// The sign of an outage that the command met, such as `a refused connection`.
    pub outage: Option<&'static str>,
    /// True if the command may have failed because of wrong data, despite any outage.
    pub may_be_wrong_data: bool,
    /// The lines that may report wrong data, unless the command also prints them when it passes.
    /// The host of a system file's commands leaves this empty.
    pub unexplained: Vec<String>,
    /// The lines that name possible causes, such as system calls that Squall does not provide.
    /// Reports show them after the output, and fingerprints ignore them.
    pub notes: Vec<String>,
}

impl CommandFailure {
    /// Describes a command that printed nothing, and could not run to its end.
    pub fn new(reason: impl Into<String>) -> CommandFailure {
        CommandFailure {
            reason: reason.into(),
            output: Vec::new(),
            error_index: None,
            notes: Vec::new(),
            is_conclusive: false,
            has_hung: false,
            outage: None,
            may_be_wrong_data: false,
            unexplained: Vec::new(),
        }
    }

    /// Makes the summary quote `error`, and adds it to the output if that lacks it.
    pub fn set_error(&mut self, error: String) {
        let index = self.output.iter().position(|line| line.contains(&error));
        if index.is_none() {
            self.output.insert(0, error);
        }
        self.error_index = u16::try_from(index.unwrap_or(0)).ok();
    }

    /// Returns the reason and the error, or else the last line of output.
    pub fn summary(&self) -> String {
        let error = self
            .error_index
            .and_then(|index| self.output.get(usize::from(index)));
        match error.or(self.output.last()) {
            Some(line) => format!("{} after printing: {line}", self.reason),
            None => self.reason.clone(),
        }
    }
}

impl fmt::Display for CommandFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.output[..] {
            [] => f.write_str(&self.reason),
            lines => write!(f, "{}. Its output: {}", self.reason, lines.join(" | ")),
        }?;
        self.notes.iter().try_for_each(|note| write!(f, " {note}"))
    }
}
