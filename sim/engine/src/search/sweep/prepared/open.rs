//! A sweep whose caller chooses the runs while it is in progress.

use super::PreparedSweep;
use crate::{
    Error, Systems,
    artifacts::create_report_dir,
    diagnose::cause::{Ledger, Stage},
    inputs,
    lab::executor::{Executor, spawn},
    search::sweep::{
        MAX_SEEDS, Selection, SweepError, SweepOptions, SweepOutcome,
        event::OnEvent,
        launcher::{Launcher, without_leading_dash},
        manifest::{Manifest, hash_file},
        records::RecordLog,
        runner::{Execution, Runner, StopReason},
        schedule::ScenarioEntry,
        seed::Save,
        selection::{files_to_run, load_entries},
        settings::Settings,
    },
};
use std::{collections::BTreeMap, path::PathBuf, sync::atomic::AtomicBool};

/// A report directory with its records, and the workers that add to them.
pub(crate) struct OpenSweep<'a> {
    prepared: PreparedSweep,
    dir: PathBuf,
    pub(crate) deadline: Option<u64>,
    pub(crate) launcher: Launcher<'a>,
    pub(crate) log: RecordLog,
}

impl PreparedSweep {
    /// Prepares a sweep of the system file's regressions, even if there are none. `selection` has no paths.
    pub(crate) fn of_regressions(
        selection: &Selection,
        options: &SweepOptions,
        systems: &Systems,
    ) -> Result<PreparedSweep, Error> {
        if selection.seeds.end.saturating_sub(selection.seeds.start) > MAX_SEEDS {
            return Err(SweepError::TooManySeeds { max: MAX_SEEDS }.into());
        }
        let files = files_to_run(&[], true, systems, &|_| {})?;
        let settings = Settings::default().with(options);
        let mut manifest = Manifest::new(&files, selection)?;
        let entries = load_entries(files.iter().map(PathBuf::as_path), &[], systems)?;
        manifest.scenarios = entries.scenarios;
        manifest.environment = entries.environment;
        if files.is_empty() {
            let packs = systems
                .all()
                .iter()
                .filter(|pack| pack.binary_system().is_some());
            manifest.environment = inputs::environment(packs);
        }
        manifest.options = Some(settings.clone());
        Ok(PreparedSweep {
            manifest,
            settings,
            reports: options.reports.clone(),
            resumed_dir: None,
            is_budget_spent: false,
            lines: None,
            listings: Default::default(),
            calibration_s: 0.0,
            enumerated: entries.enumerated,
        })
    }

    /// Creates the report directory, and runs what has been selected. `deadline` replaces
    /// the end of the time budget.
    pub(crate) fn open<'a>(
        self,
        deadline: Option<u64>,
        systems: &'a Systems,
        cancel: &'a AtomicBool,
        on_event: OnEvent<'a>,
    ) -> Result<OpenSweep<'a>, Error> {
        spawn::require_workers()?;
        let manifest = &self.manifest;
        let settings = &self.settings;
        let known = manifest.known_failures.load(vec![])?;
        let dir = create_report_dir(&self.reports)?;
        manifest.save(&dir)?;
        let mut log = RecordLog::open(&dir, known.clone(), BTreeMap::new(), on_event)?;
        log.restore_crashed();
        let executor = Executor::new(systems, settings.jobs(), cancel).contained(settings.limits());
        let mut launcher = Launcher::new(executor, known, &dir);
        launcher.inputs = Some(log.input_log(&dir).knowing(&manifest.environment));
        // The search of a test ends with its first failure.
        launcher.stage = Some(Stage::Finishing);
        launcher.causes = Ledger::new(settings.causes, settings.budget(deadline));
        launcher.on_event = on_event;
        let runner = Runner {
            runs: &Vec::from_iter(manifest.runs(manifest.shard)),
            earlier_runs: 0,
            launcher: &launcher,
            passed: Default::default(),
            settings,
            bugs: &[],
            dir: &dir,
            // A regression that did not run would look like one that passed.
            deadline: None,
            on_event,
        };
        let Execution { mut log, error, .. } = runner.execute(log);
        error.map_or(Ok(()), Err)?;
        log.sweep.selected = self.scenarios();
        Ok(OpenSweep {
            prepared: self,
            dir,
            deadline,
            launcher,
            log,
        })
    }
}

impl OpenSweep<'_> {
    /// Returns the place for failed runs.
    pub(crate) fn save(&self) -> Save {
        Save::In(without_leading_dash(&self.dir).into())
    }

    pub(crate) fn recheck_percent(&self) -> u64 {
        self.prepared.settings.recheck_percent
    }

    /// Adds the scenarios whose seeds the caller has chosen from, and ends the sweep.
    pub(crate) fn close(
        mut self,
        scenarios: Vec<ScenarioEntry>,
        stop: Option<StopReason>,
        cancel: &AtomicBool,
    ) -> Result<SweepOutcome, Error> {
        let manifest = &mut self.prepared.manifest;
        let sweep = &mut self.log.sweep;
        for entry in scenarios {
            let mut selected = entry.expected.clone();
            selected.seeds = sweep.runs_of(&selected.scenario) as u64;
            sweep.selected.push(selected);
            manifest
                .files
                .push((entry.path.clone(), hash_file(&entry.path)?));
            manifest.scenarios.push(entry);
        }
        manifest.save(&self.dir)?;
        let systems = self.launcher.executor.systems();
        let on_event = self.launcher.on_event;
        let have_inputs_changed = self.launcher.check_inputs();
        drop(self.launcher);
        let mut execution = Execution {
            log: self.log,
            stop,
            error: None,
            unmade_reruns: 0,
            hidden_scenario: None,
            has_changed_inputs: false,
        };
        execution.note_inputs(have_inputs_changed);
        (self.prepared).finish(
            execution,
            self.dir,
            self.deadline,
            systems,
            cancel,
            on_event,
        )
    }
}
