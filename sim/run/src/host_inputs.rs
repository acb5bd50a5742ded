//! The files of the host that a system's runs depend on.

pub(crate) mod build;

use squall_input::secrets::Secrets;
use squall_machine::inputs::HostView;

/// Gives access to what the programs of a system can read from the host.
pub trait HostInputs: Send + Sync {
    /// Returns a text that identifies the places at which the programs and their mounts were found.
    fn locations(&self) -> String;

    /// Returns the values that no stored file may contain.
    fn secrets(&self) -> Secrets;

    /// Returns the present view of each program, in a fixed order. Returns `None` if an archive
    /// replaces the host, because that has only the files which its own runs need.
    fn views(&self) -> Option<Vec<Box<dyn HostView>>>;
}
