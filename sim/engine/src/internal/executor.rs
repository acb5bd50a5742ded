//! The limits of runs, and what the command line needs of runs beyond the public API.

pub use crate::{
    artifacts::writer::save_unfinished,
    lab::{
        budget::Allowance,
        executor::limits::{Limits, Watchdog},
    },
    run::{seeds::SeedSearch, single::run_within_limits},
    search::{
        dry_run::DryRuns,
        sweep::{
            goals::note_claims,
            lines::LCOV_FILE,
            report_options::ReportOptions,
            seed::{mark_gap, result_of_run, sweep_of_run},
        },
        test_command::{
            options::TestRun,
            outcome::{ProgramOutcome, SuiteOutcome},
        },
    },
};

pub use crate::search::test_command::options::set_crash_states;

use crate::Systems;

/// Returns `systems` with limits on each of their runs.
pub fn with_limits(systems: &Systems, limits: Limits) -> Systems {
    let mut systems = systems.clone();
    systems.limits = limits;
    systems
}

/// Returns `systems` with the limit on work of `allowance`, for `shrink`, `explain`, `keep` and `verify`.
pub fn with_work_budget(systems: &Systems, allowance: Allowance) -> Systems {
    let mut systems = systems.clone();
    systems.work_budget = allowance.work;
    systems
}

/// Passes each note about a probe run to `report`, without the description of what was measured.
pub fn on_probe_note(systems: &mut Systems, report: fn(&str)) {
    systems.on_probe_note = Some(report);
}

/// Returns the limits that [`with_limits`] has set.
pub fn limits(systems: &Systems) -> Limits {
    systems.limits
}
