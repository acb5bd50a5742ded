//! The call stacks of a supervised program. They depend on the debug files that are installed, so
//! they accompany a history but are never part of it.

use crate::SimTime;
use serde::{Deserialize, Serialize};

/// The reason why stacks were captured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DumpReason {
    /// The run was stopped at a requested time.
    #[default]
    Requested,
    /// A process crashed.
    Crash,
    /// The service did not recover in time.
    Stuck,
    /// The run was aborted because the program did not start or never waited.
    Aborted,
    /// A fault held a thread. Its stack comes first, and any second one is that of a thread that
    /// ran meanwhile.
    Held,
}

/// The stacks of one program at one time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StackDump {
    /// The name of the host, such as `n1`.
    pub host: String,
    /// The time of the capture.
    #[serde(rename = "at_ns")]
    pub at: SimTime,
    /// The reason for the capture.
    pub reason: DumpReason,
    /// The distinct stacks, with the suspect ones first.
    pub stacks: Vec<Stack>,
    /// The number of further distinct stacks.
    pub omitted: usize,
}

/// A call stack, and the threads or goroutines that have it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Stack {
    /// The number of threads or goroutines.
    pub count: usize,
    /// The first of the threads. This is empty for goroutines.
    pub threads: Vec<ThreadState>,
    /// The calls, innermost first.
    pub frames: Vec<Frame>,
    /// True if further callers follow the last frame.
    pub is_truncated: bool,
    /// The index of the innermost frame outside the runtime and any handler or report of a crash.
    pub focus: usize,
    /// True if a thread crashed, computes without end, or holds or waits for a contended lock.
    pub is_suspect: bool,
}

/// A thread and its activity.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ThreadState {
    /// The process id that the program sees.
    pub process: u32,
    /// The thread id that the program sees.
    pub id: u32,
    /// The thread's name.
    pub name: String,
    /// A phrase such as `waits in fsync on /data/log`.
    pub state: String,
    /// True if it only waits for a connection, or for a request on one that it has accepted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_request: bool,
    /// True if it is not the main thread, sleeps, and has never used a connection or written anything.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_dormant: bool,
}

impl ThreadState {
    /// The words in `state` that precede the time after which a wait ends.
    pub const TIMEOUT: &str = ", timeout in ";

    /// Returns whether the thread sleeps, or waits with a timeout.
    pub fn has_timeout(&self) -> bool {
        self.state.contains(Self::TIMEOUT)
    }
}

/// One call in a [`Stack`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Frame {
    /// The demangled name of the function.
    pub function: Option<String>,
    /// The path of the source file, as the compiler recorded it.
    pub file: Option<String>,
    /// The line in that file.
    pub line: Option<u32>,
    /// The executable or library and the address in it, such as `libc.so.6+0x8aeec`.
    pub address: String,
    /// True if the compiler has inlined the function into that of the next frame.
    pub is_inlined: bool,
    /// True if the function belongs to the language's runtime or standard library.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_runtime: bool,
}
