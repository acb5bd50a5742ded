//! The workload traits, the arguments that workloads share, and the `script` workload. Other kinds
//! of workload are defined by packs, the crates that adapt a system under test to Squall.

mod adjust;
mod commands;
mod common;
mod custom;
mod kind;
mod script;
mod source;
mod workload;

pub use crate::vocabulary::{Probe, Rename, ScriptSyntax, WorkloadKind};
pub(crate) use adjust::{
    SharedArgument, has_locks, may_hold, may_write, value_size, weights, with_weights,
};
pub use commands::COMMANDS;
pub(crate) use commands::Commands;
pub use common::{Clients, DEFAULT_PACING, Keys, Mix, MixOperations, Pacing};
pub use custom::{CustomArguments, CustomSourceFn, CustomWorkload, PlannedCustomArguments};
pub use kind::{Kind, PlannedKind};
pub use script::{Script, ScriptOp};
pub use source::{OpSource, OpTiming, Source, asks, random_source, source};
pub(crate) use workload::with_number;
pub use workload::{PlannedWorkload, Workload};
