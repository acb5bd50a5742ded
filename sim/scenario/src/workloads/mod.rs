//! The workload traits, the arguments that workloads share, and scripts. Packs define the concrete
//! kinds of workload.

mod common;
mod custom;
mod kind;
mod script;
mod source;
mod workload;

pub use crate::vocabulary::{Lines, Probe, Rename, WorkloadKind};
pub use common::{Clients, Keys, Loop, Mix, Mixed, THINK};
pub use custom::{Own, OwnLoad, OwnPlanned, OwnSource};
pub use kind::{Asks, Kind};
pub use script::{Line, Script};
pub use source::{OpSource, Pace, Source, asks, drawn, source};
pub(crate) use workload::with_number;
pub use workload::{PlannedLoad, Workload};
