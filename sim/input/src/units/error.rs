//! The error for a quantity that cannot be parsed.

/// An error in parsing a quantity. The message names the cause and the fix.
///
/// The caller adds the name of the flag or key and the value found.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct UnitError(String);

impl UnitError {
    pub(super) fn new(text: impl Into<String>) -> UnitError {
        UnitError(text.into())
    }
}

impl From<UnitError> for String {
    fn from(error: UnitError) -> String {
        error.0
    }
}
