//! Renamed YAML keys, which are accepted under both their old and their new name.

/// A key that has been renamed. A file may use either spelling, but not both.
///
/// Declare one in [`arguments!`](crate::arguments) with `FIELD formerly "ORIGINAL"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Alias {
    /// The key's old name, which stored files may have. The decoder and the labels of random streams
    /// use this name, so that existing seeds produce the same runs.
    pub original: &'static str,
    /// The key's current name, which plans, the manual, error messages and suggestions use.
    pub standard: &'static str,
}
