//! `squall test`: runs one command under many thread schedules and power losses.

use crate::{
    seed_range,
    system_file::SystemOptions,
    terminal::{Progress, show},
};
use clap::{builder::NonEmptyStringValueParser, value_parser};
use squall_engine::{
    Error, Exit, Systems, interrupt,
    sweep::{MAX_SEEDS, SweepEvent, SweepOptions},
    test_command::{TestCommand, TestFiles, TestOutcome},
};
use squall_input::units;
use squall_report::{Sweep, combined_junit};
use std::{fs, ops::Range, path::PathBuf, time::Duration};

const CRASHES: &str = "Power losses";
const DEFAULT_BUDGET: Duration = Duration::from_secs(60);
const SIMULATED_TIME_MAX: Duration = Duration::from_secs(30 * 60);

#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
enum Disk {
    Posix,
    Ext4,
}

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The program and its arguments, or a `go test` or `cargo test` command
    #[arg(required = true, last = true)]
    command: Vec<String>,
    /// Number of thread schedules [default: 200, or 20 with --check]
    #[arg(long, value_parser = value_parser!(u64).range(1..=MAX_SEEDS))]
    count: Option<u64>,
    /// Run the seeds A..B, excluding B
    #[arg(long, value_name = "A..B", value_parser = seed_range::parse, conflicts_with_all = ["count", "check"])]
    seeds: Option<Range<u64>>,
    /// Start no new runs of a program after this much time [default: 1m, or none with --count,
    /// --seeds or --check]
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    time_budget: Option<Duration>,
    /// Stop after this many failures
    #[arg(long, value_name = "COUNT", default_value = "1", value_parser = value_parser!(u64).range(1..))]
    max_fail: u64,
    /// Number of parallel runs [default: the number of cores]
    #[arg(long, value_parser = value_parser!(u64).range(1..=256))]
    jobs: Option<u64>,
    /// Set a variable, or pass on its current value; can be repeated. No others are inherited
    #[arg(long, value_name = "NAME[=VALUE]", value_parser = parse_variable)]
    env: Vec<(String, String)>,
    /// Make this path outside the project readable; can be repeated
    #[arg(long, value_name = "PATH")]
    mount: Vec<PathBuf>,
    /// Simulated time after which the command counts as hung [default: 2m]
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    timeout: Option<Duration>,
    /// Longest stall of a thread [default: 8ms]
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    max_stall: Option<Duration>,
    /// The CPU that the command sees [default: portable, which is x86-64-v2]
    #[arg(long, value_name = "MODEL", value_parser = ["portable", "x86-64-v3", "host"])]
    cpu_model: Option<String>,
    /// Directory in which to save the generated files and the failed runs
    #[arg(long, value_name = "DIR", default_value = "reports")]
    reports: PathBuf,
    /// Also write JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Cut the power at every crash point, and run this shell command on what survived. The file
    /// $SQUALL_OUTPUT has the lines that the program had printed
    #[arg(long, value_name = "COMMAND", help_heading = CRASHES, value_parser = NonEmptyStringValueParser::new())]
    check: Option<String>,
    /// Run this shell command first, and make its files durable
    #[arg(long, value_name = "COMMAND", help_heading = CRASHES)]
    prepare: Option<String>,
    /// The guarantees of the disk [default: posix]
    #[arg(long, requires = "check", help_heading = CRASHES)]
    disk: Option<Disk>,
    /// Number of disk states at each crash point, up to 8 [default: 6]
    #[arg(long, value_name = "COUNT", requires = "check", help_heading = CRASHES, value_parser = value_parser!(u64).range(1..=8))]
    states: Option<u64>,
}

fn parse_variable(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some(("", _)) => Err("write `NAME=VALUE` or `NAME`".to_string()),
        Some((name, value)) => Ok((name.to_string(), value.to_string())),
        None => std::env::var(text)
            .map(|value| (text.to_string(), value))
            .map_err(|error| format!("{error}: write `NAME=VALUE`")),
    }
}

impl Args {
    fn test_command(&self) -> TestCommand {
        let mut command = TestCommand::new(self.command.clone(), self.check.clone());
        command.prepare.clone_from(&self.prepare);
        command.env.extend(self.env.clone());
        command.mounts.clone_from(&self.mount);
        command.is_like_ext4 = self.disk == Some(Disk::Ext4);
        command.cpu_model = self.cpu_model.clone().filter(|it| it != "portable");
        command.states = self.states.unwrap_or(command.states);
        command.timeout = self.timeout.unwrap_or(command.timeout);
        command.max_stall = self.max_stall.unwrap_or(command.max_stall);
        command.seeds = self
            .seeds
            .clone()
            .unwrap_or(0..self.count.unwrap_or(command.seeds.end));
        command
    }

    fn options(&self) -> SweepOptions {
        let is_open_ended = self.count.is_none() && self.seeds.is_none() && self.check.is_none();
        SweepOptions {
            reports: self.reports.clone(),
            jobs: self.jobs,
            max_fail: Some(self.max_fail),
            time_budget: self.time_budget.or(is_open_ended.then_some(DEFAULT_BUDGET)),
            ..SweepOptions::default()
        }
    }

    fn write_junit(&self, sweeps: &[Sweep]) -> Result<(), Error> {
        let Some(path) = &self.junit else {
            return Ok(());
        };
        path.parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| squall_input::atomic::write(path, combined_junit(sweeps)))
            .map_err(Error::io(path))
    }
}

fn incomplete(reason: &str) -> Sweep {
    let mut sweep = Sweep::default();
    sweep.context.incomplete = Some(reason.to_string());
    sweep
}

pub(crate) fn run(args: &Args, builtin: &Systems) -> Result<Exit, Error> {
    args.write_junit(&[incomplete("the test did not finish")])?;
    let mut sweeps = Vec::new();
    let result = run_all(args, builtin, &mut sweeps);
    sweeps.extend(
        result
            .as_ref()
            .err()
            .map(|error| incomplete(&error.to_string())),
    );
    args.write_junit(&sweeps)?;
    result
}

fn run_all(args: &Args, builtin: &Systems, sweeps: &mut Vec<Sweep>) -> Result<Exit, Error> {
    if args.timeout.max(args.max_stall) > Some(SIMULATED_TIME_MAX) {
        let message = "--timeout and --max-stall must be at most 30m";
        return Err(Error::Usage(message.to_string()));
    }
    squall_supervisor::check_platform().map_err(|why| Error::Usage(why.to_string()))?;
    let programs = args.test_command().write_files(&args.reports)?;
    let (mut exit, mut failures, mut idle) = (None, 0, Vec::new());
    for files in &programs {
        let outcome = run_one(args, files, builtin)?;
        // In a whole project, some binaries have no tests or no threads.
        if outcome.is_idle && programs.len() > 1 {
            show(&outcome.text.replacen("UNKNOWN", "SKIP", 1));
            idle.push(outcome.sweep);
            continue;
        }
        show(&outcome.text);
        failures += outcome.sweep.failures().len() as u64;
        sweeps.push(outcome.sweep);
        if exit.is_none() || (outcome.exit != Exit::Ok && exit != Some(Exit::Violation)) {
            exit = Some(outcome.exit);
        }
        if failures >= args.max_fail || outcome.exit == Exit::Interrupted {
            break;
        }
    }
    if exit.is_none() {
        show("UNKNOWN  no program had anything to explore\n");
        *sweeps = idle;
    }
    Ok(exit.unwrap_or(Exit::Inconclusive))
}

fn run_one(args: &Args, files: &TestFiles, builtin: &Systems) -> Result<TestOutcome, Error> {
    squall_report::clear_system_options();
    let options = SystemOptions::of_file(files.system_file());
    let systems = options.apply(builtin, true)?;
    options.warn_about_host();
    systems.on_measured(|text| {
        let notes = text
            .lines()
            .map(str::trim)
            .filter(|it| it.starts_with("note:"));
        notes.for_each(|note| eprintln!("{note}"));
    });
    let progress = Progress::new();
    files.run(
        &args.options(),
        &systems,
        interrupt::flag(),
        &|event| match event {
            SweepEvent::Progress { done, total, .. } => {
                progress.update(|| format!("{}: {done} of {total} runs", files.label()))
            }
            SweepEvent::RunsEnded => progress.clear(),
            _ => {}
        },
    )
}
