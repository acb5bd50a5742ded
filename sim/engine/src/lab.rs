//! The only code that starts or clones a run.
//!
//! An [`experiment`] is a changed plan. The [`executor`] decides in which process it runs, and
//! [`simulate`] from which state. A [`series`] remembers results and errors, and the [`account`]
//! their cost.

pub(crate) mod account;
pub(crate) mod budget;
pub(crate) mod executor;
pub(crate) mod experiment;
pub(crate) mod further_runs;
pub(crate) mod jobs;
pub(crate) mod overrides_def;
pub(crate) mod series;
pub(crate) mod simulate;
