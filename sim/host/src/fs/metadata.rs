//! The type and length of a file or directory.

/// The type and length of a file or directory.
#[derive(Clone, Copy, Debug)]
pub struct Metadata(pub(super) Option<u64>);

impl Metadata {
    /// The length in bytes, which is 0 for a directory.
    #[allow(clippy::len_without_is_empty, reason = "as std::fs::Metadata")]
    pub fn len(&self) -> u64 {
        self.0.unwrap_or(0)
    }

    /// Whether it is a file.
    pub fn is_file(&self) -> bool {
        self.0.is_some()
    }

    /// Whether it is a directory.
    pub fn is_dir(&self) -> bool {
        self.0.is_none()
    }
}
