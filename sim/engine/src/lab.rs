//! The only code that starts or clones a run.
//!
//! An [`experiment`] is a plan with a [`change`]. The [`executor`] decides in which process it runs, and
//! [`simulate`] from which state. A [`series`] remembers results and errors, and the [`account`]
//! their cost.

pub(crate) mod account;
pub(crate) mod budget;
pub(crate) mod change;
pub(crate) mod executor;
pub(crate) mod experiment;
pub(crate) mod further_runs;
pub(crate) mod jobs;
mod probe;
pub(crate) mod series;
pub(crate) mod simulate;
pub(crate) mod work;
