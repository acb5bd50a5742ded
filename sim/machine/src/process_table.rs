//! The interface through which faults reach the single processes of an external program.

/// A live process of an external program.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ProcessEntry {
    /// The id that the program sees. It is not reused within a boot.
    pub pid: u32,
    /// The name, as in `/proc/PID/comm`.
    pub name: String,
    /// The current arguments, separated by spaces.
    pub command_line: String,
}

impl ProcessEntry {
    /// Describes a process, given the contents of its `/proc/PID/cmdline`.
    pub fn new(pid: u32, name: String, arguments: &[u8]) -> ProcessEntry {
        let text = String::from_utf8_lossy(arguments).replace(char::is_control, " ");
        ProcessEntry {
            pid,
            name,
            command_line: text.trim().to_string(),
        }
    }
}

/// The processes of an external program. Only tasks outside that program may use it.
pub trait ProcessTable: Send + Sync {
    /// Returns the live processes, oldest first.
    fn list(&self) -> Vec<ProcessEntry>;

    /// Sends a signal to a process. Returns false if the process has ended.
    fn signal(&self, pid: u32, signal: i32) -> bool;
}
