//! The names that systems under test add to the scenario language: workloads, events, bugs,
//! failpoints and checkers.

mod binary;
mod command;
mod decode;
mod guarantees;
mod named;
mod params;
pub(crate) mod profile;
mod role;
mod system;

pub(crate) use binary::reason_for;
pub use binary::{BinarySystem, DeclaredInvariant};
pub use command::{CommandPhase, CommandSpec, JoinMoment, Placement, Precondition};
pub use guarantees::{GracefulRestarts, Guarantees};
pub use named::{Capabilities, EventInfo, Failpoint, HolderTarget, NamedItem};
pub use params::{AllowedParams, Params};
pub use profile::{Framing, Profile};
pub(crate) use role::assign_roles;
pub use role::{NodeRole, RoleNodes};
pub use system::{
    Argument, Decoder, Probe, Rename, ScriptSyntax, Service, Vocabulary, WorkloadKind,
};
pub(crate) use system::{Scope, collect_distinct, join_doc_lines};
