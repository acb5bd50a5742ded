//! `squall run`: runs a scenario with one seed or a range of seeds.

use crate::{
    format::FormatOf,
    groups::{Junit, KnownArgs, Seeds, default, incomplete, parse_percent},
    system_file::SystemOptions,
    terminal::{Progress, columns, print_error, show, show_run_progress},
};
use squall_engine::{
    DryRuns, Error, Exit, Systems, Watchdog,
    artifacts::{self, SavedRun, save_unfinished},
    history, interrupt,
    known::KnownSources,
    regression,
    run::{
        CheckedRun, Recording, SeedSearch, SeedsEvent, SeedsOptions, StopAt, examine_early,
        run_within_limits,
    },
    scenario::LoadedScenario,
    sweep::{DEFAULT_SEED_COUNT, mark_gap, result_of_run, sweep_of_run},
};
use squall_history::SimTime;
use squall_judge::{EARLY_FAULTS, VerdictKind};
use squall_report::{CommandLine, FailureSummary, Format, ReportKind, RunsWriter};
use squall_scenario::{Plan, Regression};
use std::{
    ops::Range,
    path::{Path, PathBuf},
    sync::atomic::AtomicBool,
};

#[derive(clap::Args)]
#[command(
    mut_arg("seed", default("0")),
    mut_arg("count", default("1, or 20 with --seeds-from"))
)]
pub(crate) struct Args {
    /// The scenario or plan file to run
    scenario: PathBuf,
    #[command(flatten)]
    seeds: Seeds,
    /// Number of seeds to run in parallel. Several seeds run only up to the first violation
    #[arg(long, default_value_t = 1)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=256))]
    jobs: u64,
    /// Enable this deliberate bug in the system under test; can be repeated
    #[arg(long)]
    bug: Vec<String>,
    #[command(flatten)]
    output: Output,
    #[command(flatten)]
    junit: Junit,
    #[command(flatten)]
    known: KnownArgs,
}

/// The options that `run` and `replay` share.
#[derive(Clone, clap::Args)]
pub(crate) struct Output {
    /// The output format (see `squall list formats`)
    #[arg(long, value_name = "NAME", default_value = "text", value_parser = FormatOf(ReportKind::Run))]
    format: &'static Format,
    /// Short for --format json: one line per run
    #[arg(long, conflicts_with = "format")]
    json: bool,
    /// Run each plan twice, or this percentage of them, and exit with code 5 if the runs differ
    #[arg(long, value_name = "PERCENT", value_parser = parse_percent)]
    #[arg(num_args = 0..=1, default_missing_value = "100%")]
    pub(crate) recheck: Option<u64>,
    /// Write the history as JSON lines to this file
    #[arg(long)]
    history: Option<PathBuf>,
    /// Directory in which to save the plan, history and reports of a run whose verdict is not
    /// `valid`
    #[arg(long, default_value = "reports")]
    pub(crate) reports: PathBuf,
    /// Save the run even if its verdict is `valid`
    #[arg(long = "save")]
    keep: bool,
    /// End a run at its first violation. Checkers that need the complete history then report
    /// `unknown`
    #[arg(long)]
    fail_fast: bool,
    /// Also print the events, the cost, the digest, hashes, idle threads and checkers that do not apply
    #[arg(long)]
    verbose: bool,
}

impl Output {
    pub(crate) fn format(&self) -> &'static Format {
        if self.json { Format::JSON } else { self.format }
    }

    /// Prints a line of text. It goes to standard error if the format is machine-readable.
    pub(crate) fn print_note(&self, line: &str) {
        if self.format().for_people {
            println!("{line}")
        } else {
            eprintln!("{line}")
        }
    }

    /// Prints the command that opens gdb on `run`, unless the format is machine-readable.
    pub(crate) fn print_debug_command(&self, run: &Path) {
        if self.format().for_people {
            println!("debug       {}", CommandLine::new("debug").path(run));
        }
    }

    /// Runs the plan. Network messages are traced if the output format needs them.
    fn run(
        &self,
        plan: &Plan,
        recording: &Recording,
        systems: &Systems,
    ) -> Result<CheckedRun, Error> {
        let (_progress, _limits) = (show_run_progress("running"), enforce_limits(systems));
        if !self.format().needs_messages {
            let stop_at = self.fail_fast.then(|| StopAt::first_violation(plan));
            return run_within_limits(|| recording.run_until(plan, stop_at, systems));
        }
        if self.fail_fast {
            return Err(Error::Usage(format!(
                "the format `{}` needs the whole run: remove --fail-fast",
                self.format().name
            )));
        }
        run_within_limits(|| recording.run_traced(plan, (SimTime(0), SimTime::MAX), systems))
    }
}

/// Ends this process with an error if a run in it exceeds the limits of `systems` before the result
/// is dropped.
pub(crate) fn enforce_limits(systems: &Systems) -> Watchdog {
    Watchdog::start(systems.limits(), |error| {
        print_error(error);
        std::process::exit(error.code().into())
    })
}

pub(crate) fn run(args: &Args, system: &SystemOptions, systems: &Systems) -> Result<Exit, Error> {
    args.junit.guard("run", || {
        system.require_current_programs()?;
        let single = args.seeds.single();
        if args.jobs > 1 && single.is_some() {
            let message = "--jobs runs several seeds in parallel: add --seeds A..B or --count N, or remove --jobs";
            return Err(Error::Usage(message.to_string()));
        }
        let loaded = DryRuns::default().load(&args.scenario, &args.bug, systems)?;
        crate::system_file::note_omitted_faults(&loaded.scenario);
        if loaded.is_plan() && args.seeds.is_given() {
            return Err(Error::Usage(format!(
                "{} is a plan, so a seed has no effect: remove --seed, --seeds, --seeds-from or --count",
                args.scenario.display()
            )));
        }
        if single.is_none() && (args.output.history.is_some() || args.output.keep) {
            let message =
                "--history and --save apply to a single run: use --seed instead of --seeds";
            return Err(Error::Usage(message.to_string()));
        }
        let seeds = || match single {
            Some(seed) => run_one(&loaded, seed, args, systems),
            None => run_seeds(&loaded, args.seeds.range(DEFAULT_SEED_COUNT)?, args, systems),
        };
        let probes = || run_failed_probes(&loaded, args, systems);
        // One given seed is how a sweep's run is reproduced, so no other failure may hide it.
        if single.is_some() && args.seeds.is_given() {
            return match seeds()? {
                Exit::Ok => Ok(probes()?.unwrap_or(Exit::Ok)),
                exit => Ok(exit),
            };
        }
        probes()?.map_or_else(seeds, Ok)
    })
}

/// Repeats the probes that broke the service, up to the first that catches a canary or whose failure
/// is not known. Returns the exit code for that one.
fn run_failed_probes(
    loaded: &LoadedScenario,
    args: &Args,
    systems: &Systems,
) -> Result<Option<Exit>, Error> {
    for probe in loaded.failed_probes(systems)? {
        let exit = run_seeds(&probe, 0..1, args, systems)?;
        if exit != Exit::Ok || probe.scenario.expect.checker().is_some() {
            let about = &probe.scenario.about;
            args.output.print_note(&format!("note: {about}"));
            return Ok(Some(exit));
        }
    }
    Ok(None)
}

/// Prints the report of a failed probe, which has been saved already.
fn print_probe_report(
    probe: &LoadedScenario,
    replay: &str,
    output: &Output,
    systems: &Systems,
) -> Result<Exit, Error> {
    let output = Output {
        recheck: None,
        history: None,
        keep: false,
        ..output.clone()
    };
    let command = replay.to_string();
    let mode = Mode::Replay { command };
    run_and_print(&probe.plan(0), mode, &output, systems, |_, _, _| Ok(None))
}

fn run_one(
    loaded: &LoadedScenario,
    seed: u64,
    args: &Args,
    systems: &Systems,
) -> Result<Exit, Error> {
    let (plan, mut known) = (loaded.plan(seed), args.known.sources());
    // One seed is how a known failure is reproduced, so the project's list alone does not excuse it.
    known.disabled |= known.files.is_empty();
    note_dropped_faults(loaded, &plan);
    if let Some(settings) = regression::settings(loaded, &args.scenario) {
        return run_regression((loaded, &plan), &settings, &known, args, systems);
    }
    let mut is_known = false;
    let mode = Mode::Run { loaded };
    let exit = run_and_print(&plan, mode, &args.output, systems, |plan, checked, _| {
        mark_gap(&loaded.scenario, plan, checked);
        if args.junit.junit.is_some() || !known.disabled {
            let sweep = sweep_of_run(
                &loaded.scenario,
                &args.scenario,
                plan,
                checked,
                &known,
                systems,
            )?;
            is_known = sweep.known_runs() > 0;
            args.junit.write_sweep(&sweep)?;
        }
        Ok(None)
    })?;
    if is_known {
        args.output
            .print_note("known       this run has only known failures");
    }
    Ok(if is_known { Exit::Ok } else { exit })
}

/// Runs a regression's attempts, and prints the report of the first that fails, or else of the
/// plan's own timing.
fn run_regression(
    (loaded, plan): (&LoadedScenario, &Plan),
    settings: &Regression,
    known: &KnownSources,
    args: &Args,
    systems: &Systems,
) -> Result<Exit, Error> {
    if !known.disabled {
        let message =
            "a known failure could hide a regression's bug: use `verify` with --known-failures";
        return Err(Error::Usage(message.to_string()));
    }
    if let Some(warning) = plan.unrecorded_roles_warning() {
        eprintln!("warning: {warning}");
    }
    let (output, mode) = (&args.output, Mode::Run { loaded });
    // There is nothing to save, so a signal keeps its default action.
    let (progress, cancel) = (Progress::new(), AtomicBool::new(false));
    let outcome = regression::run_attempts(plan, settings, systems, &cancel, &|event| {
        progress.update(|| event.to_string())
    })?;
    drop(progress);
    let shown = regression::attempt_plan(plan, outcome.decisive.unwrap_or(0));
    let exit = run_and_print(&shown, mode, output, systems, |shown, checked, _| {
        // The bug may be in the service's startup.
        let verdicts = &mut checked.report.verdicts;
        verdicts.retain(|(name, _)| *name != EARLY_FAULTS);
        args.junit.write(|| {
            let sweep = sweep_of_run(
                &loaded.scenario,
                &args.scenario,
                shown,
                checked,
                known,
                systems,
            )?;
            Ok(Format::JUNIT.sweep(&sweep)?)
        })?;
        Ok(None)
    })?;
    let attempts = settings.attempts;
    output.print_note(&match outcome.decisive {
        Some(number) => {
            let about = regression::describe_attempt(plan, settings, number);
            format!("regression  this is {about}")
        }
        None => format!("regression  the bug appeared in 0 of {attempts} attempts"),
    });
    let Some(reason) = outcome.ineffective_faults else {
        return Ok(exit);
    };
    output.print_note(&format!("UNKNOWN  {reason}"));
    if exit != Exit::Ok {
        return Ok(exit);
    }
    args.junit.write_sweep(&incomplete(&reason))?;
    Ok(Exit::Inconclusive)
}

/// Prints a note if `plan` omits some of the scenario's faults because they would damage too many
/// disks. This is routine for a swarm, so a swarm gets no note.
fn note_dropped_faults(loaded: &LoadedScenario, plan: &Plan) {
    if loaded.scenario.swarm.is_none() && !loaded.is_plan() && !plan.dropped.is_empty() {
        eprintln!(
            "note: seed {} leaves out {} of the faults, because they would destroy data on more \
             than a minority of the nodes. Set `allow_data_loss: true` to apply them",
            plan.seed.as_deref().unwrap_or_default(),
            plan.dropped.len()
        );
    }
}

/// The subcommand on whose behalf [`run_and_print`] runs a plan. The subcommand determines whether
/// the run passes and how it is saved.
pub(crate) enum Mode<'a> {
    /// `squall run`: the run passes if its result matches the plan's `expect` field. If the verdict
    /// is not `valid`, the run is saved together with the scenario's text.
    Run { loaded: &'a LoadedScenario },
    /// `squall replay`: the run passes only if its verdict is `valid`, regardless of the plan's
    /// `expect` field. The plan is already saved, and `command` is the command line that replays
    /// it.
    Replay { command: String },
}

/// Runs one plan, or else its branch that fails, prints its report and saves it if necessary. `preface` may return a line to
/// print before the report.
pub(crate) fn run_and_print(
    plan: &Plan,
    mode: Mode<'_>,
    output: &Output,
    systems: &Systems,
    preface: impl FnOnce(&Plan, &mut CheckedRun, &Recording) -> Result<Option<String>, Error>,
) -> Result<Exit, Error> {
    let (loaded, replay) = match &mode {
        Mode::Run { loaded } => (Some(*loaded), None),
        Mode::Replay { command } => (None, Some(command.clone())),
    };
    let (source, is_replay) = (loaded.map(|it| it.source.as_str()), replay.is_some());
    let mut recording = Recording::new(plan, systems)?;
    recording.set_brief(!output.verbose);
    let mut checked = match output.run(plan, &recording, systems) {
        Err(error @ Error::Unfinished { .. }) if !is_replay => {
            let hint = save_unfinished(plan, &recording, &output.reports);
            output.print_note(&format!("replay      {hint}"));
            return Err(error);
        }
        Err(error) if !is_replay => {
            return Err(artifacts::save_if_aborted(
                error,
                plan,
                &recording,
                &output.reports,
            ));
        }
        result => result?,
    };
    let branch = {
        let (_progress, _limits) = (show_run_progress("examining"), enforce_limits(systems));
        examine_early(plan, &checked, systems)?
    };
    if let Some(branch) = branch {
        output.print_note(&format!("note: {}\n", branch.end));
        return run_and_print(&branch.plan, mode, output, systems, preface);
    }
    if let Some(line) = preface(plan, &mut checked, &recording)? {
        output.print_note(&format!("{line}\n"));
    }
    if let Some(path) = &output.history {
        history::write(&checked.run.history, path)?;
    }
    (checked.report.replay, checked.report.columns) = (replay, columns());
    if is_replay {
        checked.report.canary = None;
    }
    let mut text = artifacts::render_recorded(output.format(), plan, &checked, &recording)?;
    if let Some(loaded) = loaded.filter(|_| output.format().name == Format::JSON.name) {
        let mut result = result_of_run(&loaded.scenario, plan, &checked, false);
        result.work = recording.work();
        text = with_keys_of(&text, &result.to_line());
    }
    if output.format().for_people {
        show(&text)
    } else {
        print!("{text}")
    }
    if output.keep || (checked.report.verdict() != VerdictKind::Valid && !is_replay) {
        // The saved reports must refer to the new directory.
        checked.report.replay = None;
        // The verdict has been printed, so an error while saving does not change the exit code.
        let saved = artifacts::save_recorded(plan, source, &checked, &recording, &output.reports);
        // Only the saved reports have the messages.
        let read = |saved: &SavedRun| std::fs::read_to_string(saved.summary_path()).ok();
        let summary = saved.as_ref().ok().and_then(read);
        let summary = summary.and_then(|it| FailureSummary::from_json(&it).ok());
        for row in summary.iter().flat_map(FailureSummary::retry_rows) {
            output.print_note(&format!("retry       {row}"));
        }
        output.print_note(&format!("replay      {}", artifacts::replay_hint(&saved)));
        if let Ok(saved) = &saved
            && checked.report.verdict() == VerdictKind::Invalid
        {
            let command = CommandLine::new("shrink").path(saved.dir());
            output.print_note(&format!("shrink      {command}"));
            if checked.pack.runs_binaries() && !is_replay {
                output.print_debug_command(saved.dir());
            }
        }
    }
    if let Some(checker) = plan.expect.checker()
        && is_replay
        && checked.report.violated().contains(&checker)
    {
        eprintln!(
            "note: `run` exits with 0 because this plan expects a violation of the `{checker}` \
             checker. `replay` exits with 1 for any violation, even an expected one"
        );
    }
    if output.recheck > Some(0) && !checked.is_cut_short() {
        let progress = show_run_progress("running again");
        recording.recheck(plan, &checked, output.fail_fast, systems)?;
        drop(progress);
        let cpu_s = squall_engine::process_cpu_s();
        output.print_note(&format!(
            "recheck     a second run was identical ({cpu_s:.2} CPU-seconds in total)"
        ));
    }
    Ok(checked.exit())
}

/// Adds the keys of a sweep's `record` to the JSON `report` of the same run, which has its stacks but
/// not all of its coverage.
fn with_keys_of(report: &str, record: &str) -> String {
    let [mut report, record]: [serde_json::Map<String, serde_json::Value>; 2] =
        [report, record].map(|json| serde_json::from_str(json).expect("both are JSON objects"));
    report.extend(record);
    format!("{}\n", serde_json::Value::Object(report))
}

fn run_seeds(
    loaded: &LoadedScenario,
    seeds: Range<u64>,
    args: &Args,
    systems: &Systems,
) -> Result<Exit, Error> {
    note_dropped_faults(loaded, &loaded.plan(seeds.start));
    // Only a probe is a plan here. It must also run if the format is one for a single seed.
    let probe = loaded.scenario.seed.clone().filter(|_| loaded.is_plan());
    let writer = match args.output.format().runs() {
        Err(_) if probe.is_some() => None,
        writer => Some(writer?),
    };
    let search = SeedSearch {
        known: args.known.sources(),
        recheck_percent: args.output.recheck.unwrap_or(0),
        may_add_seeds: !args.seeds.is_explicit(),
    };
    let options = SeedsOptions {
        seeds,
        jobs: args.jobs,
        reports: args.output.reports.clone(),
        fail_fast: args.output.fail_fast,
        path: args.scenario.clone(),
        bugs: args.bug.clone(),
        ..SeedsOptions::default()
    };
    let progress = Progress::new();
    let on_event = |event: SeedsEvent<'_>| match event {
        SeedsEvent::Failed { seed } => eprintln!("seed {seed}:"),
        SeedsEvent::Progress {
            done,
            total,
            findings,
        } => progress.update(|| format!("{done} of {total} runs, {findings} failed")),
        _ => {}
    };
    let cancel = interrupt::flag();
    let mut outcome = search.run(loaded, &options, systems, cancel, &on_event, &|result| {
        // Only JSON is written run by run.
        if let Some(RunsWriter::Each(_)) = writer {
            println!("{}", result.to_line());
        }
    })?;
    drop(progress);

    if let Some(finding) = &outcome.finding {
        args.output.print_note(&format!(
            "seed {}: {} after {:.1} CPU-seconds\n  {}",
            probe.clone().unwrap_or_else(|| finding.seed.to_string()),
            finding.verdict,
            finding.total_cpu_s,
            finding.replay
        ));
    }
    args.junit.write_sweep(&outcome.sweep)?;
    (outcome.sweep.columns, outcome.sweep.is_brief) = (columns(), !args.output.verbose);
    if let Some(RunsWriter::Together(write)) = writer {
        print!("{}", write(&outcome.sweep));
    }
    if let Some(finding) = &outcome.finding
        && probe.is_some()
        && args.output.format().for_people
    {
        println!();
        print_probe_report(loaded, &finding.replay, &args.output, systems)?;
    }
    for problem in outcome.sweep.untested_scenarios() {
        args.output
            .print_note(&format!("UNKNOWN  {}", problem.message));
    }
    let (done, total) = (outcome.done, outcome.total);
    if outcome.sweep.cut_short.is_some() {
        eprintln!("interrupted after {done} of {total} runs");
    }
    if outcome.exit == Exit::Violation && outcome.finding.is_none() {
        let name = &loaded.scenario.name;
        eprintln!(
            "{name}: this scenario is a canary, which means that it expects a violation, but the \
             canary did not fail within {total} seeds"
        );
    }
    Ok(outcome.exit)
}
