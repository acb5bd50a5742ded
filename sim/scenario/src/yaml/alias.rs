//! Keys that have two spellings.

/// A key that has been renamed. A file may use either spelling, but not both.
///
/// Declare one in [`arguments!`](crate::arguments) with `FIELD as "STANDARD"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Alias {
    /// The original spelling, which is deprecated in scenarios. It still identifies the key in
    /// code, in plans and in the labels of random streams, so that seeds keep their meaning.
    pub original: &'static str,
    /// The spelling that the reference, error messages and suggestions use.
    pub standard: &'static str,
}
