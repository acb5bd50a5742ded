//! The files of the host that a system's runs depend on, for caching their results.

use std::path::PathBuf;

/// Tracks what the programs of a system read from the host.
pub trait HostInputs: Send + Sync {
    /// Returns a text that identifies the places at which the programs and their mounts were found.
    fn locations(&self) -> String;

    /// Records what programs observe, until this process exits. Its runs must not be cloned.
    fn record(&self);

    /// Returns the observations so far, or `None` if they are not being recorded.
    fn recorded(&self) -> Option<String>;

    /// Returns the files that were read, or `None` if any of the `recorded` observations would be
    /// different now. The caller must compare the files' contents.
    fn files_if_current(&self, recorded: &str) -> Option<Vec<PathBuf>>;
}
