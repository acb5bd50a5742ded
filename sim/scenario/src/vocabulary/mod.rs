//! The names that systems under test add to the scenario language: workloads, events, bugs,
//! failpoints and checkers.

mod decode;
mod named;
mod system;

pub use named::{EventInfo, Failpoint, Gives, Holder, Named};
pub use system::{Argument, Decoder, Lines, Probe, Rename, Service, Vocabulary, WorkloadKind};
pub(crate) use system::{Scope, collect_distinct, join_doc_lines};
