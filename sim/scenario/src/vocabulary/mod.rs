//! The names that systems under test add to the scenario language: workloads, events, bugs,
//! failpoints and checkers.

mod binary;
mod command;
mod decode;
mod named;
mod params;
mod profile;
mod promises;
mod role;
mod system;

pub use binary::BinarySystem;
pub(crate) use binary::reason_for;
pub use command::{CommandPhase, CommandSpec, Placement, Precondition};
pub use named::{Capabilities, EventInfo, Failpoint, HolderTarget, NamedItem};
pub use params::{AllowedParams, Params};
pub use profile::{Framing, Profile};
pub use promises::{GracefulRestarts, Promises};
pub use role::NodeRole;
pub(crate) use role::assign_roles;
pub use system::{
    Argument, Decoder, Probe, Rename, ScriptSyntax, Service, Vocabulary, WorkloadKind,
};
pub(crate) use system::{Scope, collect_distinct, join_doc_lines};
