//! Targets: the nodes and clients that a fault applies to.

mod parties;
mod resolve;
mod role;
mod syntax;

pub use resolve::{PlannedTarget, Target};
pub use role::RoleTarget;
pub(crate) use syntax::NODE_COUNT;
pub(crate) use syntax::NodeTarget;
pub use syntax::TARGET_WORDS;
