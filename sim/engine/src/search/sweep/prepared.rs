//! Starts, resumes and finishes a sweep.

mod added_seeds;
pub(crate) mod open;

use super::{
    error::SweepError,
    event::{OnEvent, SweepEvent},
    launcher::{Launcher, remove_orphaned_histories},
    lines,
    manifest::Manifest,
    outcome::{SweepOutcome, load_shrunk_plans, load_summaries, write_html},
    passed::Passed,
    records::RecordLog,
    report_options::ReportOptions,
    runner::{Execution, Runner, StopReason},
    schedule::{DEFAULT_SEED_COUNT, ScheduledRun, expectations},
    selection::{MAX_SEEDS, Selection, load_entries},
    settings::{Settings, SweepOptions},
    shrinking::shrink_examples,
};
use crate::{
    Error, Systems,
    artifacts::create_report_dir,
    clock::unix_ms,
    diagnose::cause::{CauseOptions, Ledger, SweepBudget},
    guard::known::KnownSources,
    inputs::{Changes, Host, InputLog, Scope},
    lab::{
        account::Purpose,
        budget::process_cpu_s,
        executor::{Executor, spawn},
        work::Cost,
    },
    search::{
        dry_run::DryRuns,
        feedback::{self, Feedback},
    },
};
use squall_report::{Lines, SelectedScenario, Sweep};
use std::{
    fs::{self, File, TryLockError},
    path::{Path, PathBuf},
    sync::atomic::AtomicBool,
};

/// The share of a sweep's budget for finding the causes of its failures.
const DEFAULT_CAUSE_PERCENT: u64 = 25;

/// A sweep whose scenarios have been loaded and validated.
pub struct PreparedSweep {
    manifest: Manifest,
    settings: Settings,
    reports: PathBuf,
    /// The existing directory of a resumed sweep.
    resumed_dir: Option<PathBuf>,
    /// True if the sweep had used up its time budget, and was resumed without a new budget.
    is_budget_spent: bool,
    /// The choice of source files, if a new sweep measures lines.
    lines: Option<String>,
    /// The names that have changed since the earlier runs of a resumed sweep, which only listed them.
    listings: Changes,
    /// The CPU-seconds of the probes.
    calibration_s: f64,
    /// The names of the scenarios that have a seed for each crash point, or each pair and cut.
    enumerated: Vec<String>,
}

/// The scenarios whose probes run when a sweep is prepared.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Probes {
    All,
    /// Those whose number of seeds depends on them.
    Enumerated,
    None,
}

/// The runs of a sweep, and its manifest with the seeds that were added.
struct Executed {
    execution: Execution,
    manifest: Manifest,
}

impl PreparedSweep {
    /// Prepares a new sweep. Its report directory is created by [`PreparedSweep::run`].
    pub fn new(
        selection: &Selection,
        options: &SweepOptions,
        systems: &Systems,
        on_event: &(dyn Fn(SweepEvent<'_>) + Sync),
    ) -> Result<PreparedSweep, Error> {
        let files = selection.files(&options.reports, systems, on_event)?;
        let mut manifest = Manifest::new(&files, selection)?;
        if selection.regressions && !selection.sensitivity {
            manifest.omissions = super::twins::omitted_regressions(systems)?;
        }
        PreparedSweep::prepare(manifest, None, options, systems, Probes::All)
    }

    /// Like [`PreparedSweep::new`], but runs only the probes that count the seeds of
    /// [enumerated](Self::is_enumerated) scenarios, and those only if it `counts_seeds`. The result is only fit to list its
    /// [`scenarios`](PreparedSweep::scenarios), because their plans would lack the results of probes.
    pub fn unmeasured(
        counts_seeds: bool,
        selection: &Selection,
        options: &SweepOptions,
        systems: &Systems,
        on_event: &(dyn Fn(SweepEvent<'_>) + Sync),
    ) -> Result<PreparedSweep, Error> {
        let files = selection.files(&options.reports, systems, on_event)?;
        let manifest = Manifest::new(&files, selection)?;
        let probes = if counts_seeds {
            Probes::Enumerated
        } else {
            Probes::None
        };
        PreparedSweep::prepare(manifest, None, options, systems, probes)
    }

    /// Prepares to continue the sweep in `dir`, such as `reports/latest`.
    ///
    /// Fails if the build, a scenario file, a binary or a file that a run read has changed since the
    /// sweep was started.
    pub fn resume(
        dir: &Path,
        options: &SweepOptions,
        systems: &Systems,
    ) -> Result<PreparedSweep, Error> {
        // Another command may repoint `latest` while this sweep runs.
        let dir = match fs::read_link(dir) {
            Ok(target) => dir.parent().unwrap_or(Path::new(".")).join(target),
            Err(_) => dir.to_path_buf(),
        };
        let manifest = Manifest::read_for_resume(&dir)?;
        PreparedSweep::prepare(manifest, Some(dir), options, systems, Probes::All)
    }

    fn prepare(
        mut manifest: Manifest,
        resumed_dir: Option<PathBuf>,
        options: &SweepOptions,
        systems: &Systems,
        probes: Probes,
    ) -> Result<PreparedSweep, Error> {
        if let Some(dir) = &resumed_dir
            && !manifest.system_options.is_empty()
            && systems.binary_system().is_none()
        {
            return Err(Error::WrongSystemFile {
                name: dir.display().to_string(),
                reason: "is a sweep of binaries: resume it with the same `--system FILE`"
                    .to_string(),
            });
        }
        let has_new_budget = options.time_budget.is_some();
        let is_budget_spent = std::mem::take(&mut manifest.budget_spent) && !has_new_budget;
        let mut settings = manifest.options.take().unwrap_or_default().with(options);
        if has_new_budget && resumed_dir.is_some() {
            settings.budget_since = unix_ms();
        }
        manifest.options = Some(settings.clone());
        manifest.ended = None;
        manifest.ended_after = None;
        manifest.merged = vec![];
        let files = manifest.files.iter().map(|(path, _)| path.as_path());
        let super::selection::Entries {
            mut scenarios,
            environment,
            enumerated,
        } = load_entries(files, &manifest.bugs, systems)?;
        let start_s = process_cpu_s();
        let mut dry_runs = DryRuns::default();
        for (index, entry) in scenarios.iter_mut().enumerate() {
            if let Some(stored) = manifest.scenarios.get_mut(index) {
                entry.measurements = stored.measurements.take();
                entry.seed_count = stored.seed_count;
                entry.feedback = stored.feedback;
                entry.extra_seeds = std::mem::take(&mut stored.extra_seeds);
            } else if entry.plan.is_none()
                && (probes == Probes::All
                    || (probes == Probes::Enumerated
                        && enumerated.contains(&entry.expected.scenario)))
            {
                let loaded = dry_runs.load(&entry.path, &[], systems)?;
                entry.measurements = loaded.scenario.measurements();
            }
        }
        manifest.scenarios = scenarios;
        let calibration_s = process_cpu_s() - start_s;
        let mut listings = Changes::default();
        if let Some(dir) = resumed_dir.clone() {
            let observed = InputLog::read(&dir)?;
            let mut changes = Host::of_all(systems.all())
                .changes(&observed, Scope::Checkout)
                .with_environments(&manifest.environment, &environment)
                .of_software();
            listings = changes.take_listings(&[&observed]);
            if !changes.is_empty() {
                let differences = changes.to_string();
                return Err(SweepError::DifferentEnvironment { dir, differences }.into());
            }
            manifest.retain_common_environment(&environment);
        } else {
            manifest.environment = environment;
        }
        let seed_count = manifest.seeds.end.saturating_sub(manifest.seeds.first);
        if seed_count > MAX_SEEDS {
            return Err(SweepError::TooManySeeds { max: MAX_SEEDS }.into());
        }
        if manifest.scenarios.is_empty()
            || (seed_count == 0 && manifest.runs(manifest.shard).next().is_none())
        {
            return Err(SweepError::NothingSelected.into());
        }
        Ok(PreparedSweep {
            manifest,
            settings,
            reports: options.reports.clone(),
            resumed_dir,
            is_budget_spent,
            lines: None,
            listings,
            calibration_s,
            enumerated,
        })
    }

    /// Gives each scenario with `crash_points` or `requests` as many seeds as it needs to cover them.
    pub fn with_all_crash_points(mut self) -> PreparedSweep {
        for entry in &mut self.manifest.scenarios {
            entry.seed_count = entry
                .measurements
                .as_ref()
                .and_then(|measured| measured.seeds_needed());
        }
        self
    }

    /// Gives a new sweep as many seeds as each of its shards can hold, so that a limit ends it, such as its
    /// budget. The number depends only on the scenarios and the shard count, so all shards agree on it.
    pub fn with_most_seeds(mut self) -> PreparedSweep {
        if self.resumed_dir.is_none() {
            let all = self.manifest.scenarios.iter();
            let ordinary = all.filter(|entry| entry.plan.is_none() && entry.within_seeds.is_none());
            let shards = self.manifest.shard.map_or(1, |shard| shard.count());
            let count = MAX_SEEDS.saturating_mul(shards) / (ordinary.count() as u64).max(1);
            let seeds = &mut self.manifest.seeds;
            seeds.end = seeds.first.saturating_add(count.min(MAX_SEEDS));
        }
        self
    }

    /// Returns whether probes decide how many seeds cover the scenario with this name.
    pub fn is_enumerated(&self, scenario: &str) -> bool {
        self.enumerated.iter().any(|name| name == scenario)
    }

    /// Lets the scenarios that have `swarm.feedback` choose their seeds. The selection's range then
    /// numbers their runs. A resumed sweep keeps its way of choosing.
    pub fn with_feedback(mut self) -> PreparedSweep {
        if self.resumed_dir.is_none() && feedback::has_candidates(self.manifest.seeds.end) {
            let all = self.manifest.scenarios.iter_mut();
            all.flat_map(|entry| &mut entry.feedback)
                .for_each(|is_on| *is_on = true);
        }
        self
    }

    /// Lets the sweep add seeds to a scenario while chance may explain an open obligation. A shard cannot
    /// know what is open, so it only adds seeds that draw the varied values.
    pub fn with_extra_seeds(mut self) -> PreparedSweep {
        self.manifest.may_add_seeds = true;
        self
    }

    /// Selects the lists of known failures. With the default `sources`, a resumed sweep keeps those
    /// that it was started with. Fails if a list cannot be read.
    pub fn with_known_failures(mut self, sources: &KnownSources) -> Result<PreparedSweep, Error> {
        if let Some(path) = sources.files.iter().find(|path| path.to_str().is_none()) {
            return Err(Error::invalid_file(
                path,
                "this path must be UTF-8; rename the file",
            ));
        }
        self.manifest.known_failures = sources.or_recorded(&self.manifest.known_failures);
        self.manifest.known_failures.load(vec![])?;
        Ok(self)
    }

    /// Returns the reports to write when the sweep in `dir` is resumed with the options `given`.
    pub fn resumed_reports(dir: &Path, given: ReportOptions) -> Result<ReportOptions, Error> {
        // `resume` reports a manifest that cannot be read.
        given.or(Manifest::read(dir)
            .map(|manifest| manifest.reports)
            .unwrap_or_default())
    }

    /// Returns the name and value of each option with which the sweep in `dir` selected its system, such
    /// as `--set`. It returns none if the sweep cannot be read, which [`PreparedSweep::resume`] reports.
    pub fn resumed_system_options(dir: &Path) -> Vec<(String, String)> {
        Manifest::read(dir).map_or(Vec::new(), |manifest| manifest.system_options)
    }

    /// Stores the choice of reports for [`PreparedSweep::resumed_reports`].
    pub fn with_reports(mut self, reports: &ReportOptions) -> PreparedSweep {
        self.manifest.reports = reports.stored();
        self
    }

    /// Makes a new sweep of binaries record the lines that its runs reach, in the files whose path
    /// contains a part of the comma-separated `selection`. If that is empty, it measures the programs'
    /// own files. A resumed sweep keeps its choice.
    pub fn with_lines(mut self, selection: Option<&str>) -> PreparedSweep {
        self.lines = selection.map(String::from);
        self
    }

    /// Lets experiments use `percent` of the budget to find the causes of failures. With `None`, a
    /// resumed sweep keeps its share, and a new one gets a quarter. With `cheap_repeats`, only the first
    /// run of a bug is saved, and the limit on failures counts bugs.
    pub fn with_causes(mut self, percent: Option<u64>, cheap_repeats: bool) -> PreparedSweep {
        let mut causes = CauseOptions {
            percent: DEFAULT_CAUSE_PERCENT,
            cheap_repeats,
        };
        if self.resumed_dir.is_some() {
            causes = self.settings.causes;
        }
        causes.percent = percent.unwrap_or(causes.percent);
        self.settings.causes = causes;
        self.manifest.options = Some(self.settings.clone());
        self
    }

    /// Limits the sweep to these `units` of work, if there are any, in place of its former budget.
    pub fn with_work_budget(mut self, units: Option<u64>) -> PreparedSweep {
        if units.is_some() {
            self.settings.work_budget = units;
            self.settings.time_budget_ms = None;
            if self.resumed_dir.is_some() {
                self.settings.budget_since = unix_ms();
                self.is_budget_spent = false;
            }
            self.manifest.options = Some(self.settings.clone());
        }
        self
    }

    /// Returns the scenarios that have runs in this sweep or shard, with their numbers of runs.
    pub fn scenarios(&self) -> Vec<SelectedScenario> {
        expectations(self.manifest.runs(self.manifest.shard))
    }

    /// Runs the sweep until it is complete, reaches a limit, or `cancel` is set.
    ///
    /// An error after the first run has started does not discard the results. It is returned by
    /// [`SweepOutcome::into_result`].
    pub fn run(
        mut self,
        systems: &Systems,
        cancel: &AtomicBool,
        on_event: &(dyn Fn(SweepEvent<'_>) + Sync),
    ) -> Result<SweepOutcome, Error> {
        spawn::require_workers()?;
        if let Some(warning) = self.listings.uncertainty() {
            on_event(SweepEvent::InputUncertain(&warning));
        }
        if !self.listings.is_empty() {
            on_event(SweepEvent::ListingsChanged(&self.listings.to_string()));
        }
        let known = self.manifest.known_failures.load(vec![])?;
        if self.manifest.may_add_seeds && self.manifest.is_shard() && self.resumed_dir.is_none() {
            added_seeds::draw_values(&mut self.manifest, systems)?;
        }
        let dir = match &self.resumed_dir {
            Some(dir) => dir.clone(),
            None => create_report_dir(&self.reports)?,
        };
        self.manifest.save(&dir)?;
        if let (Some(selection), None) = (&self.lines, &self.resumed_dir) {
            lines::start(&dir, selection)?;
        }
        let mut feedback = feedback::of_all(&self.manifest.scenarios, systems)?;
        if self.settings.time_budget_ms.is_some() {
            feedback.values_mut().for_each(Feedback::learn_at_once);
        }
        let mut log = RecordLog::open(&dir, known, feedback, on_event)?;
        if self.scenarios().is_empty() && self.manifest.shard.is_some() {
            let mut outcome = SweepOutcome::new(Sweep::default(), dir);
            outcome.empty_shard = self.manifest.shard;
            return Ok(outcome);
        }

        let deadline = self.deadline(&mut log, on_event);
        let on_run_event = |event: SweepEvent<'_>| {
            // A long sweep should not take until its end to report a build without line tables.
            let mut found = Lines::default();
            if matches!(
                event,
                SweepEvent::Progress {
                    done: 1,
                    total: 2..,
                    ..
                }
            ) && self.lines.is_some()
                && lines::read_into(&mut found, &dir).is_ok()
            {
                for warning in found.warnings() {
                    on_event(SweepEvent::LinesMissing(&warning));
                }
            }
            on_event(event);
        };
        let Executed {
            mut execution,
            manifest,
        } = self.execute(log, &dir, deadline, systems, cancel, &on_run_event);
        self.manifest = manifest;
        let selected = self.scenarios();
        let sweep = &mut execution.log.sweep;
        for entry in &self.manifest.scenarios {
            let name = &entry.expected.scenario;
            if sweep.runs() == 0 && selected.iter().any(|other| other.scenario == *name) {
                let pack = systems.get(&entry.system)?;
                let file = pack.binary_system();
                sweep.set_system(name, pack.name(), file.as_ref().map(|system| &*system.name));
            }
        }
        sweep.selected = selected;
        self.finish(execution, dir, deadline, systems, cancel, on_event)
    }

    /// Records why the runs have ended, and shrinks the failures if that was requested.
    fn finish(
        mut self,
        Execution {
            log,
            stop,
            error,
            unmade_reruns,
            hidden_scenario,
            has_changed_inputs,
        }: Execution,
        dir: PathBuf,
        deadline: Option<u64>,
        systems: &Systems,
        cancel: &AtomicBool,
        on_event: OnEvent<'_>,
    ) -> Result<SweepOutcome, Error> {
        let mut sweep = log.sweep;
        let error = error.or(lines::report(&mut sweep, &dir).err());
        sweep.cut_short = stop.map(|reason| reason.describe(&log.usage));
        if let Some(reason) = sweep.cut_short.as_mut().filter(|_| unmade_reruns > 0) {
            let runs = crate::plural::plural(unmade_reruns, "failed run");
            *reason += &format!(" ({runs} not repeated to find hidden bugs)");
        }
        sweep.context = self.manifest.context();
        sweep.context.strict = self.settings.strict;
        // A sweep with a new failure has a better reason not to pass.
        let hidden = hidden_scenario.filter(|_| sweep.failures().is_empty());
        let hidden = hidden.map(|scenario| {
            format!(
                "nothing behind the known failures of {scenario} was tested: no run passed, and the \
                 sweep ended before it repeated one with their bug masked. Raise `--budget`"
            )
        });
        let is_mixed = has_changed_inputs && sweep.failures().is_empty();
        let hidden = hidden.or(is_mixed.then(|| {
            "files changed during the sweep, so its runs may not have tested the present versions. \
             Repeat the command"
                .to_string()
        }));
        if self.manifest.hidden != hidden {
            self.manifest.hidden.clone_from(&hidden);
            self.manifest.save(&dir)?;
        }
        sweep.context.incomplete = hidden;
        match stop {
            Some(
                reason @ (StopReason::MaxFailures
                | StopReason::TimeBudget
                | StopReason::WorkBudget
                | StopReason::Quiet),
            ) => {
                self.manifest.ended.clone_from(&sweep.cut_short);
                self.manifest.budget_spent =
                    matches!(reason, StopReason::TimeBudget | StopReason::WorkBudget);
                self.manifest.ended_after = Some(sweep.runs());
                self.manifest.save(&dir)?;
            }
            Some(StopReason::Cancelled | StopReason::Error) => {
                sweep.context.incomplete.clone_from(&sweep.cut_short)
            }
            None => remove_orphaned_histories(&dir),
        }
        let is_complete = sweep.context.incomplete.is_none();
        if self.settings.shrink && is_complete && !sweep.failures().is_empty() {
            write_interim_reports(&sweep, &dir, on_event);
            let start_s = process_cpu_s();
            // Limits need worker processes, which the defaults would not be worth.
            let mut limited = systems.clone();
            let limits = self.settings.limits();
            if limits != Settings::default().limits() {
                limited.limits = limits;
            }
            shrink_examples(&sweep, deadline, &limited, cancel, on_event);
            sweep.add_other_cost(process_cpu_s() - start_s);
            load_shrunk_plans(&mut sweep);
        }
        load_summaries(&mut sweep, on_event);
        Ok(SweepOutcome {
            is_cancelled: stop == Some(StopReason::Cancelled),
            error,
            ..SweepOutcome::new(sweep, dir)
        })
    }

    /// Returns the end of the time budget, in milliseconds since the Unix epoch.
    fn deadline(&self, log: &mut RecordLog, on_event: OnEvent<'_>) -> Option<u64> {
        let budget_ms = self.settings.time_budget_ms?;
        let remaining_ms = if self.is_budget_spent {
            0
        } else {
            budget_ms.saturating_sub(log.usage.busy_ms(self.settings.budget_since))
        };
        if remaining_ms == 0 && self.resumed_dir.is_some() {
            on_event(SweepEvent::BudgetAlreadySpent);
        }
        Some(unix_ms().saturating_add(remaining_ms))
    }

    /// Returns the part of the budget that the runs in `log` have left, if it is one of work.
    fn work_left(&self, log: &RecordLog, on_event: OnEvent<'_>) -> Option<u64> {
        let all = self.settings.work_budget?;
        let used = log.usage.work(self.settings.budget_since);
        let left = if self.is_budget_spent {
            0
        } else {
            all.saturating_sub(used)
        };
        if left == 0 {
            on_event(SweepEvent::BudgetAlreadySpent);
        }
        Some(left)
    }

    /// Executes the runs that are not yet in `log`.
    fn execute(
        &self,
        log: RecordLog,
        dir: &Path,
        deadline: Option<u64>,
        systems: &Systems,
        cancel: &AtomicBool,
        on_event: OnEvent<'_>,
    ) -> Executed {
        let mut runs: Vec<ScheduledRun<'_>> = self.manifest.runs(self.manifest.shard).collect();
        // Another process may still be running this sweep, so successive processes start at
        // opposite ends of the ordinary runs. Feedback depends on the order, so it keeps that if a
        // lock on the directory shows that this process is alone.
        let lock = File::open(dir).ok().filter(|_| !log.feedback.is_empty());
        let starts_at_end = match lock.as_ref().map(File::try_lock) {
            Some(Ok(())) => false,
            Some(Err(TryLockError::WouldBlock)) => true,
            Some(Err(TryLockError::Error(_))) | None => log.file_number.is_multiple_of(2),
        };
        if starts_at_end {
            let first_ordinary = runs.iter().take_while(|run| !run.is_ordinary()).count();
            // Crash points must not wait for seeds that only a limit ends.
            let seeds = self.manifest.seeds;
            let is_long = seeds.end.saturating_sub(seeds.first) > DEFAULT_SEED_COUNT;
            let is_finite =
                |run: &ScheduledRun<'_>| run.is_ordinary() && run.entry.seed_count.is_some();
            let last_finite = runs.iter().rposition(is_finite).filter(|_| is_long);
            runs[last_finite.map_or(first_ordinary, |index| index + 1)..].reverse();
        }
        let jobs = self.settings.jobs();
        let executor = Executor::new(systems, jobs, cancel).contained(self.settings.limits());
        let lines_dir = lines::lines_dir(dir);
        let executor = executor
            .measuring_lines(lines_dir.as_deref())
            .with_livelock_share(self.settings.livelock_share())
            .recording_setups();
        let mut launcher = Launcher::new(executor, log.sweep.known_failures().clone(), dir);
        let budget = self.work_left(&log, on_event).map(SweepBudget::Work);
        launcher.causes = Ledger::new(
            self.settings.causes,
            budget.or(self.settings.budget(deadline)),
        );
        let cpu_s = self.calibration_s;
        let start_s = process_cpu_s();
        launcher
            .causes
            .charge(Purpose::Calibration, Cost { cpu_s, work: 0 });
        launcher.on_event = on_event;
        launcher.inputs = Some(log.input_log(dir).knowing(&self.manifest.environment));

        // Without a scenario, the user has requested exactly these plans. Lines are never cached.
        let has_seeds = self.manifest.runs(None).any(|run| run.seed.is_some());
        let has_plans = runs.iter().any(|run| run.entry.plan.is_some());
        let passed = if has_seeds && has_plans && lines_dir.is_none() {
            Passed::open(systems)
        } else {
            Passed::default()
        };
        let runner = Runner {
            runs: &runs,
            earlier_runs: 0,
            passed,
            launcher: &launcher,
            settings: &self.settings,
            bugs: &self.manifest.bugs,
            dir,
            deadline,
            on_event,
        };
        let mut manifest = self.manifest.clone();
        let sources = manifest.hash_sources();
        let mut execution = runner.execute(log);
        if manifest.may_add_seeds && !manifest.is_shard() {
            execution = added_seeds::execute(&runner, &mut manifest, execution);
        }
        execution.note_inputs(launcher.check_inputs());
        execution.has_changed_inputs |= manifest.hash_sources() != sources;
        if execution.stop == Some(StopReason::Cancelled) {
            let charged_s = launcher.causes.account().total().cpu_s - self.calibration_s;
            let interrupted_s = process_cpu_s() - start_s - charged_s;
            execution.log.sweep.add_other_cost(interrupted_s.max(0.0));
        }
        Executed {
            execution,
            manifest,
        }
    }
}

/// Writes the reports before shrinking starts, so that they exist even if the process is killed
/// during shrinking.
fn write_interim_reports(sweep: &Sweep, dir: &Path, on_event: OnEvent<'_>) {
    let mut interim = sweep.clone();
    // Warnings and errors recur when the final reports are written.
    load_summaries(&mut interim, &|_| {});
    _ = write_html(&interim, dir);
    on_event(SweepEvent::BeforeShrinking(&interim));
}
