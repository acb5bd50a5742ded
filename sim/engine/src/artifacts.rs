//! Saves runs and loads them again.
//!
//! Each command creates a report directory, `reports/runs/<time>/`, and saves each run atomically
//! in the subdirectory `<scenario>/<seed>/`. The link `reports/latest` points to the newest report
//! directory. The link is outside `runs`, so that `reports/runs/*` matches each directory only
//! once.
//!
//! ```no_run
//! use squall_engine::{Error, Systems, artifacts::SavedRun, run};
//!
//! fn reproduces(systems: &Systems) -> Result<bool, Error> {
//!     let saved = SavedRun::new("reports/latest/partition/7");
//!     if let Some(mismatch) = saved.build_mismatch()? {
//!         eprintln!("warning: {mismatch}");
//!     }
//!     let checked = run::run_once(&saved.load_plan(systems)?, systems)?;
//!     Ok(checked.run.history == saved.load_history(&*checked.pack)?)
//! }
//! ```

mod directory;
mod saved_run;
pub(crate) mod writer;

pub(crate) use directory::{create_report_dir, link_latest, run_dir};
pub use saved_run::{
    BuildMismatch, SavedDigest, SavedRun, environment_mismatch, plan_path, smallest_plan_path,
};
pub use writer::{
    render, render_recorded, replay_hint, save, save_if_aborted, save_recorded, save_recorded_to,
    save_unfinished,
};
pub(crate) use writer::{save_aborted, save_plan, trace_window};
