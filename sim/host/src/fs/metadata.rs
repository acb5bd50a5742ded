//! The type and length of a file or directory.

/// The type and length of a file or directory.
#[derive(Clone, Copy, Debug)]
pub struct Metadata(pub(super) Option<u64>);

impl Metadata {
    /// Returns the length in bytes, which is 0 for a directory.
    #[allow(clippy::len_without_is_empty, reason = "matches std::fs::Metadata")]
    pub fn len(&self) -> u64 {
        self.0.unwrap_or(0)
    }

    /// Returns whether this is a regular file.
    pub fn is_file(&self) -> bool {
        self.0.is_some()
    }

    /// Returns whether this is a directory.
    pub fn is_dir(&self) -> bool {
        self.0.is_none()
    }
}
