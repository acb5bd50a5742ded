//! Targets: the nodes and clients that a fault applies to.

mod group;
mod parties;
mod process;
mod resolve;
mod role;
mod syntax;

pub(crate) use group::names_group_role;
pub use process::{LinuxSignal, ProcessScope, ProcessTarget};
pub(crate) use process::{ProcessPattern, ProcessSignal};
pub use resolve::{PlannedTarget, Target};
pub use role::RoleTarget;
pub(crate) use syntax::NODE_COUNT;
pub(crate) use syntax::NodeTarget;
pub use syntax::TARGET_WORDS;
