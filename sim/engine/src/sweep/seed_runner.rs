//! Runs single seeds in a sweep's worker processes, for callers that choose each next run
//! themselves.

use super::{
    fork_server::ForkServer,
    launcher::Launcher,
    schedule::{ScenarioEntry, ScheduledRun},
    settings::{Settings, SweepOptions},
};
use crate::{Error, Systems};
use squall_report::Record;
use std::{path::Path, sync::atomic::AtomicBool};

/// Runs one seed at a time, with the fork server and the limits of a sweep. Runs are neither
/// rechecked nor saved.
pub(crate) struct SeedRunner<'a> {
    systems: &'a Systems,
    cancel: &'a AtomicBool,
    settings: Settings,
    server: Option<ForkServer>,
    can_fork: bool,
}

impl<'a> SeedRunner<'a> {
    /// Creates a runner that uses the time and memory limits in `options`.
    pub(crate) fn new(
        options: &SweepOptions,
        systems: &'a Systems,
        cancel: &'a AtomicBool,
    ) -> SeedRunner<'a> {
        SeedRunner {
            systems,
            cancel,
            settings: Settings {
                recheck_percent: 0,
                ..Settings::default().with(options)
            },
            server: None,
            can_fork: true,
        }
    }

    /// Runs a seed with `bugs` enabled. Returns `None` if the run was cancelled.
    pub(crate) fn run(
        &mut self,
        entry: &ScenarioEntry,
        seed: u64,
        bugs: &[String],
    ) -> Result<Option<Record>, Error> {
        let launcher = Launcher {
            systems: self.systems,
            settings: &self.settings,
            bugs,
            known: &Default::default(),
            dir: Path::new("."),
            saves_failures: false,
            cancel: self.cancel,
            deadline: None,
            confirmed: Default::default(),
            can_fork: AtomicBool::new(self.can_fork),
        };
        let record = launcher.run(&ScheduledRun::of_seed(entry, seed), 0, &mut self.server);
        self.can_fork = launcher.can_fork.into_inner();
        record
    }
}
