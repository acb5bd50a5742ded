//! `squall sweep`: runs many seeds of many scenarios in supervised processes.

use crate::{
    seed_range,
    sweep_report::{Output, warn_damaged_summary},
    terminal::{Progress, print_error},
};
use clap::value_parser;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use squall_engine::{
    Error, Exit, Systems, interrupt,
    sweep::{
        DEFAULT_SEED_COUNT, PreparedSweep, Selection, Shard, SweepEvent, SweepOptions,
        seed_from_text,
    },
};
use squall_input::units;
use squall_report::CommandLine;
use std::{io::IsTerminal, ops::Range, path::PathBuf, time::Duration};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The scenario or plan files to run, or directories that contain them
    #[arg(required_unless_present = "resume")]
    paths: Vec<PathBuf>,
    /// Run the seeds A..B, excluding B
    #[arg(long, value_name = "A..B", value_parser = seed_range::parse)]
    #[arg(conflicts_with_all = ["count", "seeds_from"])]
    seeds: Option<Range<u64>>,
    /// Number of seeds for each scenario [default: 20, or as many as its `crash_points` need]
    #[arg(long, value_parser = value_parser!(u64).range(1..=100_000_000))]
    count: Option<u64>,
    /// Derive the first seed from this text, such as a date or a commit hash [default: start at 0]
    #[arg(long, value_name = "TEXT")]
    seeds_from: Option<String>,
    /// Number of parallel runs [default: the number of cores]
    #[arg(long, value_parser = value_parser!(u64).range(1..=256))]
    jobs: Option<u64>,
    /// Stop after this many failures, not counting known ones [default: 20]
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u64).range(1..))]
    max_fail: Option<u64>,
    /// Start no new runs after this much time, such as 30m. With --resume, this sets a new budget
    /// that starts now
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    time_budget: Option<Duration>,
    /// Stop after this many consecutive runs that show no event, fault or failure that is new to
    /// the sweep
    #[arg(long, value_name = "RUNS", value_parser = value_parser!(u64).range(1..))]
    until_quiet: Option<u64>,
    /// Split the seeds into N parts and run only part I, such as 1/4. `auto` reads I and N from
    /// Slurm, Kubernetes, GitLab, or SQUALL_SHARD_INDEX and SQUALL_SHARDS
    #[arg(long, value_name = "I/N")]
    shard: Option<Shard>,
    /// Run this percentage of the seeds twice to detect nondeterminism [default: 5%]
    #[arg(long, value_name = "PERCENT", value_parser = parse_percent)]
    recheck: Option<u64>,
    /// Wall-clock limit for one run [default: 5m]
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    timeout: Option<Duration>,
    /// Memory limit for one run [default: 2GiB]
    #[arg(long, value_name = "SIZE", value_parser = parse_memory_limit)]
    memory_limit: Option<u64>,
    /// Directory in which to save the result of each run, and the files of failed runs
    #[arg(long, value_name = "DIR", default_value = "reports")]
    reports: PathBuf,
    /// Resume a sweep, using its original options and its remaining time budget [default: the
    /// latest sweep]
    #[arg(long, value_name = "DIR", num_args = 0..=1, default_missing_value = "")]
    resume: Option<String>,
    /// Skip the regression plans in scenarios/regressions, which otherwise run first
    #[arg(long)]
    no_regressions: bool,
    /// Enable this deliberate bug in the system under test; can be repeated
    #[arg(long, value_name = "NAME")]
    bug: Vec<String>,
    /// Test that each scenario can detect a bug: apply its `sensitivity` section, and require the
    /// scenario to fail
    #[arg(long, aliases = ["bites", "expect-detection"], conflicts_with = "resume")]
    sensitivity: bool,
    #[command(flatten)]
    output: Output,
    /// For each kind of failure, shrink the failing run that used the least CPU time
    #[arg(long)]
    shrink: bool,
    /// Validate and list the selected scenarios without running them
    #[arg(long, conflicts_with_all = ["resume", "junit", "json", "format", "wide", "github"])]
    dry_run: bool,
}

fn parse_percent(text: &str) -> Result<u64, String> {
    text.strip_suffix('%')
        .and_then(|number| number.trim().parse().ok())
        .filter(|percent| *percent <= 100)
        .ok_or_else(|| format!("`{text}` is not a whole percentage from 0% to 100%, such as 5%"))
}

pub(super) fn parse_memory_limit(text: &str) -> Result<u64, String> {
    Some(units::size(text)?)
        .filter(|bytes| *bytes >= 16 << 20)
        .ok_or_else(|| "the memory limit must be at least 16MiB".to_string())
}

impl Args {
    fn selection(&self) -> Selection {
        let first = self.seeds_from.as_deref().map_or(0, seed_from_text);
        let count = self.count.unwrap_or(DEFAULT_SEED_COUNT);
        Selection {
            paths: self.paths.clone(),
            seeds: self.seeds.clone().unwrap_or(first..first + count),
            shard: self.shard,
            bugs: self.bug.clone(),
            regressions: !self.no_regressions,
            sensitivity: self.sensitivity,
        }
    }

    fn options(&self) -> SweepOptions {
        SweepOptions {
            reports: self.reports.clone(),
            jobs: self.jobs,
            time_budget: self.time_budget,
            until_quiet: self.until_quiet,
            max_fail: self.max_fail,
            recheck_percent: self.recheck,
            timeout: self.timeout,
            memory_limit: self.memory_limit,
            shrink: self.shrink,
            strict: self.output.strict,
        }
    }

    /// Returns the directory of the sweep to resume, if `--resume` is given.
    fn resume_dir(&self) -> Result<Option<PathBuf>, Error> {
        let has_selection = !self.paths.is_empty()
            || self.seeds.is_some()
            || self.count.is_some()
            || self.seeds_from.is_some()
            || self.shard.is_some()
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

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let mut reports = args.output.reports();
    if let Ok(Some(dir)) = args.resume_dir() {
        reports = PreparedSweep::resumed_reports(&dir, reports)?;
    }
    let output = args.output.with_reports(reports);
    output.with_junit_guard(|| {
        let printer = EventPrinter::new(&output);
        let on_event = |event: SweepEvent<'_>| printer.print(event);
        let sweep = match args.resume_dir()? {
            Some(dir) => PreparedSweep::resume(&dir, &args.options(), systems)?,
            None => {
                let sweep =
                    PreparedSweep::new(&args.selection(), &args.options(), systems, &on_event)?;
                match args.count.is_none() && args.seeds.is_none() {
                    true => sweep.with_all_crash_points(),
                    false => sweep,
                }
            }
        };
        let sweep = sweep.with_known_failures(&output.known.sources())?;
        let sweep = sweep.with_reports(&output.reports());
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
                println!("{}\t{}\t{file}", selected.scenario, selected.seeds);
            }
            return Ok(Exit::Ok);
        }
        let outcome = sweep.run(systems, interrupt::flag(), &on_event)?;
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
}

impl<'a> EventPrinter<'a> {
    fn new(output: &'a Output) -> EventPrinter<'a> {
        let style = ProgressStyle::with_template("{bar:30} {pos}/{len} runs, {msg}, {eta} left");
        EventPrinter {
            output,
            shrinking: Progress::new(),
            bar: ProgressBar::hidden()
                .with_style(style.expect("the progress bar template must be valid")),
            is_terminal: std::io::stderr().is_terminal(),
        }
    }

    fn print(&self, event: SweepEvent<'_>) {
        match event {
            SweepEvent::ScenariosSkipped { skipped, total } => eprintln!(
                "note: skipped {skipped} of {total} scenarios because they have no `sensitivity` \
                 section"
            ),
            SweepEvent::OtherSystemSkipped(error) => eprintln!("note: skipped: {error}"),
            SweepEvent::BudgetAlreadySpent => eprintln!(
                "note: the time budget is spent; to run more seeds, resume with a new --time-budget"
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
            SweepEvent::RunFailed(record) => self.bar.suspend(|| {
                let (scenario, seed) = (&record.scenario, &record.seed);
                let fingerprint = record.fingerprint.as_deref().unwrap_or("-");
                let verdict = record.verdict.as_str();
                eprintln!("{scenario} seed {seed}: {verdict} ({fingerprint})")
            }),
            SweepEvent::Progress {
                done,
                total,
                failures,
            } => {
                self.bar.set_position(done as u64);
                self.bar.set_message(format!("{failures} failed"));
                // A log gets at most about twenty progress lines.
                if !self.is_terminal && done.is_multiple_of((total / 20).max(10)) {
                    eprintln!("{done}/{total} runs, {failures} failed");
                }
            }
            SweepEvent::RunsEnded => self.bar.finish_and_clear(),
            // If this fails, writing the final report returns the error.
            SweepEvent::BeforeShrinking(sweep) => _ = self.output.write_junit(sweep),
            SweepEvent::Shrinking(dir) => eprintln!("shrinking {}", dir.display()),
            SweepEvent::ShrinkProgress(progress) => self.shrinking.update(|| progress.to_string()),
            SweepEvent::Shrunk(report) => {
                self.shrinking.clear();
                eprintln!("{report}");
                report.error.iter().for_each(print_error);
            }
            SweepEvent::ShrinkFailed(error) => {
                self.shrinking.clear();
                print_error(error);
            }
            _ => {}
        }
    }
}
