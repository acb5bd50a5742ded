//! Runs and checks plans.
//!
//! [`run_once`] and its variants simulate in the calling process. If a system's pack returns false
//! from [`may_share_process`](squall_run::Pack::may_share_process), only the first such run in a
//! process is deterministic. [`run_seeds`], [`recheck`] and [`isolated_history`] use worker
//! processes for those systems.
//!
//! ```no_run
//! use squall_engine::{Error, Systems, artifacts, run, scenario};
//!
//! fn check_seed(yaml: &str, seed: u64, systems: &Systems) -> Result<(), Error> {
//!     let loaded = scenario::parse("inline", yaml, systems)?;
//!     let plan = loaded.plan(seed);
//!     let checked = run::run_once(&plan, systems)?;
//!     if !checked.meets_expectation() {
//!         let saved = artifacts::save(&plan, Some(&loaded.source), &checked, "reports".as_ref())?;
//!         panic!("{}\nreport: {}", checked.to_text(), saved.report_path().display());
//!     }
//!     Ok(())
//! }
//! ```

mod detect;
mod early_exam;
mod monitor;
pub(crate) mod recording;
mod rerun;
mod rules;
pub(crate) mod seeds;
pub(crate) mod single;
mod stacks;

pub(crate) use crate::decide::failed_tests::TrialJob;
pub(crate) use detect::first_violation;
pub use early_exam::{EarlyEnd, FailedBranch, examine_early};
pub use monitor::StopAt;
pub use recording::Recording;
pub(crate) use recording::TestedCause;
pub(crate) use rerun::RerunJob;
pub use rerun::{isolated_history, recheck};
pub use seeds::{SeedFinding, SeedSearch, SeedsEvent, SeedsOptions, SeedsOutcome, run_seeds};
pub use single::{CheckedRun, run_once, run_traced, run_until, run_within_limits};
pub(crate) use single::{differs_from_clone, run_changed, run_in_clone};
pub use squall_machine::Heartbeat;
