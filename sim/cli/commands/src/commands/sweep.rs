//! `squall sweep`: runs many seeds of many scenarios in supervised processes.

use crate::{
    groups::{Search, Seeds, default},
    sweep_report::{Output, warn_about_lines, warn_damaged_summary},
    system_file::SystemOptions,
    terminal::{Progress, print_error},
};
use clap::value_parser;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use squall_engine::{
    Error, Exit, Systems, interrupt,
    sweep::{DEFAULT_SEED_COUNT, PreparedSweep, Selection, SweepEvent, SweepOptions},
};
use squall_input::units;
use squall_report::CommandLine;
use std::{io::IsTerminal, path::PathBuf, time::Duration};

#[derive(clap::Args)]
#[command(mut_arg(
    "count",
    default(
        "as many as --budget or --until-quiet allows, or else 20 for each scenario. `crash_points` \
         and `requests` get as many as they need"
    )
))]
#[command(mut_arg("max_fail", default("20")))]
pub(crate) struct Args {
    /// The scenario or plan files to run, or directories that contain them
    #[arg(required_unless_present = "resume")]
    paths: Vec<PathBuf>,
    #[command(flatten)]
    seeds: Seeds,
    #[command(flatten)]
    search: Search,
    /// Stop after this many consecutive runs that show no event, fault or failure that is new to
    /// the sweep
    #[arg(long, value_name = "RUNS", value_parser = value_parser!(u64).range(1..))]
    until_quiet: Option<u64>,
    /// Wall-clock limit for one run [default: 5m, or longer on a loaded machine]
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    run_timeout: Option<Duration>,
    /// Memory limit for one run [default: 2GiB]
    #[arg(long, value_name = "SIZE", value_parser = parse_memory_limit)]
    memory_limit: Option<u64>,
    /// Directory in which to save the result of each run, and the files of failed runs
    #[arg(long, value_name = "DIR", default_value = "reports")]
    reports: PathBuf,
    /// Resume a sweep, with its original options and limits, and the rest of its time budget. A new
    /// --budget starts now [default: the latest sweep]
    #[arg(long, value_name = "DIR", num_args = 0..=1, default_missing_value = "")]
    resume: Option<String>,
    /// Save only the first runs of each bug, and count it once for --max-fail [default: as in
    /// squall.toml, or else false]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true")]
    cheap_repeats: Option<bool>,
    /// Skip the regression plans in scenarios/regressions, which otherwise run first [default: true
    /// if --bug is given with paths]
    #[arg(long)]
    no_regressions: bool,
    /// Enable this deliberate bug in the system under test; can be repeated
    #[arg(long, value_name = "NAME")]
    bug: Vec<String>,
    /// Test that each scenario can detect a bug: apply its `sensitivity` section, and require the
    /// scenario to fail
    #[arg(long, conflicts_with = "resume")]
    sensitivity: bool,
    /// List the lines of compiled programs that no run reached, on the page and in lcov.info. With
    /// a value, measure the source files whose path contains one of these comma-separated parts
    /// [default: your own files, without dependencies]
    #[arg(long, value_name = "PARTS", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "", conflicts_with = "resume")]
    lines: Option<String>,
    #[command(flatten)]
    output: Output,
    /// Validate and list the selected scenarios without running them
    #[arg(long, conflicts_with_all = ["resume", "junit", "json", "format", "wide", "github"])]
    dry_run: bool,
}

pub(crate) fn parse_memory_limit(text: &str) -> Result<u64, String> {
    Some(units::size(text)?)
        .filter(|bytes| *bytes >= 16 << 20)
        .ok_or_else(|| "the memory limit must be at least 16MiB".to_string())
}

impl Args {
    /// Returns whether the seeds to list are a part of all, which must then be counted.
    fn counts_seeds(&self) -> bool {
        self.seeds.has_count() || self.search.shard.is_some()
    }

    /// Returns whether a limit decides the number of seeds, because the user has chosen none.
    fn is_open_ended(&self) -> bool {
        let has_budget =
            self.options().time_budget.is_some() || self.search.work_budget().is_some();
        (has_budget || self.until_quiet.is_some()) && !self.seeds.has_count()
    }

    fn selection(&self) -> Result<Selection, Error> {
        Ok(Selection {
            paths: self.paths.clone(),
            seeds: self.seeds.range(DEFAULT_SEED_COUNT)?,
            shard: self.search.shard,
            bugs: self.bug.clone(),
            regressions: !self.no_regressions,
            sensitivity: self.sensitivity,
        })
    }

    fn options(&self) -> SweepOptions {
        SweepOptions {
            reports: self.reports.clone(),
            until_quiet: self.until_quiet,
            timeout: self.run_timeout,
            memory_limit: self.memory_limit,
            strict: self.output.strict,
            ..self.search.options()
        }
    }

    /// Returns the directory of the sweep to resume, if `--resume` is given.
    pub(crate) fn resume_dir(&self) -> Result<Option<PathBuf>, Error> {
        let has_selection = !self.paths.is_empty()
            || self.seeds.is_given()
            || self.search.shard.is_some()
            || self.no_regressions
            || !self.bug.is_empty();
        match self.resume.as_deref() {
            Some(_) if has_selection => Err(Error::Usage(
                "--resume uses the scenarios, seeds, shard and bugs of the original sweep: remove \
                 those arguments"
                    .to_string(),
            )),
            Some("") => Ok(Some(self.reports.join("latest"))),
            dir => Ok(dir.map(PathBuf::from)),
        }
    }
}

pub(crate) fn run(args: &Args, system: &SystemOptions, systems: &Systems) -> Result<Exit, Error> {
    let mut reports = args.output.reports();
    if let Ok(Some(dir)) = args.resume_dir() {
        reports = PreparedSweep::resumed_reports(&dir, reports)?;
    }
    let output = args.output.with_reports(reports);
    output.with_junit_guard(|| {
        // Preparing a sweep runs its probes, which Ctrl-C must end too.
        let cancel = interrupt::flag();
        let printer = EventPrinter::new(&output, args.is_open_ended() && args.resume.is_none());
        let on_event = |event: SweepEvent<'_>| printer.print(event);
        if args.lines.is_some() && systems.binary_system().is_none() {
            return Err(Error::Usage(
                "--lines measures the programs of a system file: pass `--system FILE`".to_string(),
            ));
        }
        if !args.dry_run {
            system.require_current_programs()?;
        }
        let sweep = match args.resume_dir()? {
            Some(dir) => PreparedSweep::resume(&dir, &args.options(), systems)?,
            None => {
                let (selection, options) = (args.selection()?, args.options());
                let sweep = if args.dry_run {
                    PreparedSweep::unmeasured(
                        args.counts_seeds(),
                        &selection,
                        &options,
                        systems,
                        &on_event,
                    )?
                } else {
                    PreparedSweep::new(&selection, &options, systems, &on_event)?
                };
                let sweep = if args.is_open_ended() {
                    sweep.with_most_seeds()
                } else {
                    sweep
                };
                let sweep = if args.seeds.is_explicit() {
                    sweep
                } else {
                    sweep.with_feedback().with_extra_seeds()
                };
                if args.seeds.has_count() {
                    sweep
                } else {
                    sweep.with_all_crash_points()
                }
            }
        };
        let sweep = sweep.with_known_failures(&output.known.sources())?;
        let sweep = sweep.with_reports(&output.reports());
        let sweep = sweep.with_lines(args.lines.as_deref());
        let sweep = sweep.with_causes(args.search.cause_share, args.cheap_repeats == Some(true));
        let sweep = sweep.with_work_budget(args.search.work_budget());
        if systems.binary_system().is_some() {
            for selected in sweep.scenarios() {
                let loaded = squall_engine::scenario::load_unmeasured(
                    selected.file.0.as_ref(),
                    &[],
                    systems,
                )?;
                crate::system_file::note_omitted_faults(&loaded.scenario);
            }
        }
        if args.dry_run {
            for selected in sweep.scenarios() {
                let file = CommandLine::quote(&selected.file.0);
                let seeds = if !args.counts_seeds() && sweep.is_enumerated(&selected.scenario) {
                    "all".to_string()
                } else {
                    selected.seeds.to_string()
                };
                println!("{}\t{seeds}\t{file}", selected.scenario);
            }
            return Ok(Exit::Ok);
        }
        let outcome = sweep.run(systems, cancel, &on_event)?;
        if args.is_open_ended() && outcome.sweep.cut_short.is_none() && outcome.sweep.runs() > 0 {
            eprintln!("note: the sweep has run all of its seeds before reaching its limit");
        }
        output.finish(outcome)
    })
}

/// Shows a sweep's progress and notices on standard error. Progress appears as a bar on a terminal,
/// and as plain lines otherwise.
struct EventPrinter<'a> {
    output: &'a Output,
    bar: ProgressBar,
    shrinking: Progress,
    is_terminal: bool,
    /// True if a limit will end the sweep, so that its number of seeds says nothing about progress.
    is_open_ended: bool,
}

impl<'a> EventPrinter<'a> {
    fn new(output: &'a Output, is_open_ended: bool) -> EventPrinter<'a> {
        let style = ProgressStyle::with_template(if is_open_ended {
            "{pos} runs in {elapsed}, {msg} {prefix}"
        } else {
            "{bar:30} {pos}/{len} runs, {msg} {prefix}, {eta} left"
        });
        EventPrinter {
            output,
            shrinking: Progress::new(),
            bar: ProgressBar::hidden()
                .with_style(style.expect("the progress bar template must be valid")),
            is_terminal: std::io::stderr().is_terminal(),
            is_open_ended,
        }
    }

    fn print(&self, event: SweepEvent<'_>) {
        match event {
            SweepEvent::ScenariosSkipped { skipped, total } => eprintln!(
                "note: skipped {skipped} of {total} scenarios because they have no `sensitivity` \
                 section"
            ),
            SweepEvent::BudgetAlreadySpent => eprintln!(
                "note: the budget is spent; to run more seeds, resume with a new --budget"
            ),
            SweepEvent::DamagedRecord(path) => eprintln!(
                "warning: {}: skipped a damaged record; its seed will run again",
                path.display()
            ),
            SweepEvent::WeakRegression(path) => eprintln!(
                "warning: {}: this regression detects its bug with less than 99% probability",
                path.display()
            ),
            SweepEvent::DamagedSummary { path, reason } => warn_damaged_summary(path, &reason),
            SweepEvent::Started { total } if self.is_terminal => {
                self.bar.set_length(total as u64);
                self.bar.reset();
                self.bar.set_draw_target(ProgressDrawTarget::stderr());
            }
            SweepEvent::FindingCause(record) => self.bar.suspend(|| print_finding_cause(record)),
            SweepEvent::CauseFound(record, cause) => self.bar.suspend(|| {
                eprintln!("{} seed {}: {}", record.scenario, record.seed, cause.trim())
            }),
            SweepEvent::FailureNamed(record, name) => self.bar.suspend(|| {
                let (scenario, seed) = (&record.scenario, &record.seed);
                let verdict = record.verdict.as_str();
                let saved = record.kept.as_ref().map_or(String::new(), |dir| {
                    format!(", saved in {}", dir.escape_debug())
                });
                eprintln!("{scenario} seed {seed}: {verdict} ({name}){saved}")
            }),
            SweepEvent::Note(line) => self.bar.suspend(|| eprintln!("{line}")),
            SweepEvent::Costs(costs) => self.bar.set_prefix(format!("({costs})")),
            SweepEvent::Progress {
                done,
                total,
                failures,
            } => {
                self.bar.set_position(done as u64);
                self.bar.set_message(format!("{failures} failed"));
                // A log gets at most about twenty progress lines.
                let (is_due, runs) = if self.is_open_ended {
                    (done >= 16 && done.is_power_of_two(), done.to_string())
                } else {
                    (
                        done.is_multiple_of((total / 20).max(10)),
                        format!("{done}/{total}"),
                    )
                };
                if !self.is_terminal && is_due {
                    eprintln!("{runs} runs, {failures} failed {}", self.bar.prefix());
                }
            }
            SweepEvent::LinesMissing(warning) => self.bar.suspend(|| warn_about_lines(warning)),
            SweepEvent::RunsEnded => self.bar.finish_and_clear(),
            // If this fails, writing the final report returns the error.
            SweepEvent::BeforeShrinking(sweep) => _ = self.output.junit.write_sweep(sweep),
            event => print_shrinking(event, &self.shrinking),
        }
    }
}

pub(super) fn warn_about_listings(lines: &str) {
    eprintln!(
        "warning: directories that the runs listed have changed. No run opened these names, so \
         the results are kept. If the names matter, start a new sweep:{lines}"
    );
}

fn print_finding_cause(record: &squall_report::RunResult) {
    eprintln!(
        "{} seed {}: testing its cause",
        record.scenario, record.seed
    );
}

/// Shows `event` on standard error if it is about causes or shrinking.
pub(super) fn print_shrinking(event: SweepEvent<'_>, progress: &Progress) {
    match event {
        SweepEvent::FindingCause(record) => print_finding_cause(record),
        SweepEvent::CauseFailed(record, error) => eprintln!(
            "warning: {} seed {}: an experiment on its cause failed: {error}",
            record.scenario, record.seed
        ),
        SweepEvent::InputsChanged(lines) => eprintln!(
            "warning: files changed while the runs were in progress, so the results may describe \
             earlier versions. Repeat the command to test the present ones:{lines}"
        ),
        SweepEvent::ListingsChanged(lines) => warn_about_listings(lines),
        SweepEvent::InputUncertain(warning) => eprintln!("warning: {warning}"),
        SweepEvent::Shrinking(dir) => eprintln!("shrinking {}", dir.display()),
        SweepEvent::ShrinkProgress(state) => progress.update(|| state.to_string()),
        SweepEvent::Shrunk(report) => {
            progress.clear();
            eprintln!("{report}");
            report.error.iter().for_each(print_error);
        }
        SweepEvent::ShrinkFailed(error) => {
            progress.clear();
            print_error(error);
        }
        _ => {}
    }
}
