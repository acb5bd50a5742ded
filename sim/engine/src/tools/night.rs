//! Generates scheduled sweep jobs, and tracks the failures that they find over time.
//!
//! [`generate_job`] writes the files that make a scheduler run a sweep. [`add_sweeps`] appends
//! results to a history file, from which a report derives which failures are
//! new, ongoing, resolved or regressed.
//!
//! ```no_run
//! use squall_engine::{Error, night};
//!
//! fn update_history() -> Result<(), Error> {
//!     let history = std::path::PathBuf::from("nights.jsonl");
//!     night::add_sweeps(&history, &["reports/latest".into()], None, &|_| {})?;
//!     night::write_page(&[history], "nights.html".as_ref(), &|_| {})
//! }
//! ```

mod cache;
mod drafts;
mod error;
mod gitlab;
mod history;
mod job;
mod kubernetes;
pub(crate) mod marking;
mod options;
mod release;
mod scenarios;
mod service;
mod setup;
mod template;
mod warning;

pub use drafts::{Drafts, MAX_DRAFTS, short_commit, write_drafts};
pub use error::NightError;
pub use history::{add_sweeps, mark_known, write_page};
pub use job::{GeneratedJob, generate_job};
pub use marking::{MarkRequest, mark_failure};
pub use options::{JobExtras, JobKind, JobOptions, JobValue, Scheduler};
pub use squall_report::escape_line;
pub use warning::NightWarning;
