//! Runs many seeds of many scenarios in supervised worker processes, and records each result.
//!
//! A sweep has its own report directory with a manifest, `sweep.json`, and one record per run, so
//! it can be resumed after an interruption. Shards of a sweep can run on different machines and be
//! combined with [`merge`](crate::merge). The program must call
//! [`serve_if_worker`](crate::serve_if_worker) first.
//!
//! ```no_run
//! use squall_engine::sweep::{PreparedSweep, Selection, SweepEvent, SweepOptions};
//! use squall_engine::{Error, Exit, Systems, interrupt};
//!
//! fn sweep(systems: &Systems) -> Result<Exit, Error> {
//!     let selection = Selection {
//!         paths: vec!["scenarios".into()],
//!         seeds: 0..1000,
//!         ..Default::default()
//!     };
//!     let on_event = |event: SweepEvent<'_>| {
//!         if let SweepEvent::RunFailed(record) = event {
//!             eprintln!("{} failed with seed {}", record.scenario, record.seed);
//!         }
//!     };
//!     let sweep = PreparedSweep::new(&selection, &SweepOptions::default(), systems, &on_event)?;
//!     let outcome = sweep.run(systems, interrupt::flag(), &on_event)?;
//!     outcome.write_html()?;
//!     outcome.into_result()
//! }
//! ```

mod backlog;
mod error;
pub(crate) mod event;
pub(crate) mod extra_seeds;
pub(crate) mod goals;
pub(crate) mod launcher;
pub(crate) mod lines;
pub(crate) mod manifest;
mod masks;
mod obligations;
pub(crate) mod outcome;
pub(crate) mod owner;
mod passed;
pub(crate) mod prepared;
mod queue;
pub(crate) mod records;
pub(crate) mod report_options;
pub(crate) mod request;
pub(crate) mod runner;
pub(crate) mod schedule;
pub(crate) mod seed;
pub(crate) mod selection;
pub(crate) mod settings;
mod settle;
mod shard;
mod shrinking;
pub(crate) mod stored;
mod test_facts;
mod twins;
mod usage;

pub use error::SweepError;
pub use event::SweepEvent;
pub use extra_seeds::ExtraSeeds;
pub use lines::LCOV_FILE;
pub use obligations::{FaultOutcomes, first_gap, note_claims};
pub use outcome::SweepOutcome;
pub use owner::{Owner, Owners};
pub use prepared::PreparedSweep;
pub use report_options::ReportOptions;
pub use schedule::DEFAULT_SEED_COUNT;
pub use seed::{mark_gap, result_of_run, sweep_of_run};
pub use selection::{MAX_SEEDS, Selection, is_known_list, regressions_dir, seed_from_text};
pub use settings::SweepOptions;
pub use shard::{Shard, ShardError};
