//! `squall test`: runs one command under many thread schedules and power losses.

use super::sweep::print_shrinking;
use crate::{
    groups::{Junit, KnownArgs, Search, Seeds, default, incomplete},
    system_file::SystemOptions,
    terminal::{Progress, show},
};
use clap::builder::NonEmptyStringValueParser;
use squall_engine::{
    Error, Exit, Systems,
    internal::executor::{TestRun, limits, on_probe_note},
    interrupt,
    sweep::{SweepEvent, SweepOptions},
    test_command::{TestCommand, TestFiles, TestOutcome},
};
use squall_input::units;
use squall_report::{Format, Sweep, combined_junit};
use squall_scenario::internal::CrashStates;
use std::{path::PathBuf, time::Duration};

const CRASHES: &str = "Power losses";
const DEFAULT_BUDGET: Duration = Duration::from_secs(60);
const SIMULATED_TIME_MAX: Duration = Duration::from_secs(30 * 60);

#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
enum Disk {
    Posix,
    Ext4,
}

#[derive(clap::Args)]
#[command(mut_arg("count", default("200 thread schedules, or 20 with --check")))]
#[command(mut_arg("max_fail", default("1")))]
#[command(mut_arg(
    "budget",
    default("1m for each program, or none with --count, --seeds or --check")
))]
pub(crate) struct Args {
    /// The program and its arguments, or a `go test` or `cargo test` command
    #[arg(required = true, last = true)]
    command: Vec<String>,
    #[command(flatten)]
    seeds: Seeds,
    #[command(flatten)]
    search: Search,
    /// Set a variable, or pass on its current value; can be repeated. No others are inherited
    #[arg(long, value_name = "NAME[=VALUE]", value_parser = parse_variable)]
    env: Vec<(String, String)>,
    /// Make this path outside the project readable; can be repeated
    #[arg(long, value_name = "PATH")]
    mount: Vec<PathBuf>,
    /// Simulated time after which the command counts as hung [default: 2m]
    #[arg(long, alias = "timeout", value_name = "TIME", value_parser = units::time_limit)]
    simulated_timeout: Option<Duration>,
    /// Longest stall of a thread [default: 8ms]
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    max_stall: Option<Duration>,
    /// The CPU that the command sees [default: portable, which is x86-64-v2]
    #[arg(long, value_name = "MODEL", value_parser = ["portable", "x86-64-v3", "host"])]
    cpu_model: Option<String>,
    /// Directory in which to save the generated files and the failed runs
    #[arg(long, value_name = "DIR", default_value = "reports")]
    reports: PathBuf,
    /// Print one JSON object for each program
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    junit: Junit,
    #[command(flatten)]
    known: KnownArgs,
    /// Cut the power at every crash point, and run this shell command on what survived. The file
    /// $SQUALL_OUTPUT has the lines that the program had printed
    #[arg(long, value_name = "COMMAND", help_heading = CRASHES, value_parser = NonEmptyStringValueParser::new())]
    #[arg(conflicts_with_all = ["seed", "seeds", "seeds_from"])]
    check: Option<String>,
    /// Run this shell command first, and make its files durable
    #[arg(long, value_name = "COMMAND", help_heading = CRASHES)]
    prepare: Option<String>,
    /// The guarantees of the disk [default: posix]
    #[arg(long, requires = "check", help_heading = CRASHES)]
    disk: Option<Disk>,
    /// The disk states at each crash point: `lost`, `data-lost`, `killed`, `torn` and `random`, with
    /// commas between them. A number up to 8 selects the first ones, and repeats `random` [default: 6]
    #[arg(long, value_name = "STATES", requires = "check", help_heading = CRASHES)]
    states: Option<CrashStates>,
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
    fn test_command(&self) -> Result<TestCommand, Error> {
        let mut command = TestCommand::new(self.command.clone(), self.check.clone());
        command.prepare.clone_from(&self.prepare);
        command.env.extend(self.env.clone());
        command.mounts.clone_from(&self.mount);
        command.is_like_ext4 = self.disk == Some(Disk::Ext4);
        command.cpu_model = self.cpu_model.clone().filter(|it| it != "portable");
        if let Some(states) = self.states.clone() {
            squall_engine::internal::executor::set_crash_states(&mut command, states);
        }
        command.timeout = self.simulated_timeout.unwrap_or(command.timeout);
        command.max_stall = self.max_stall.unwrap_or(command.max_stall);
        command.seeds = self.seeds.range(command.seeds.end)?;
        Ok(command)
    }

    fn max_fail(&self) -> u64 {
        self.search.max_fail.unwrap_or(1)
    }

    fn options(&self, builtin: &Systems) -> SweepOptions {
        let is_open_ended = !self.seeds.has_count() && self.check.is_none();
        let (options, limits) = (self.search.options(), limits(builtin));
        SweepOptions {
            reports: self.reports.clone(),
            max_fail: Some(self.max_fail()),
            time_budget: options
                .time_budget
                .or(is_open_ended.then_some(DEFAULT_BUDGET)),
            timeout: limits.wall_time,
            memory_limit: limits.memory,
            ..options
        }
    }

    fn write_junit(&self, sweeps: &[Sweep]) -> Result<(), Error> {
        self.junit.write(|| Ok(combined_junit(sweeps)))
    }

    fn print(&self, files: &TestFiles, outcome: &TestOutcome, word: &str) -> Result<(), Error> {
        if !self.json {
            show(&outcome.text);
            return Ok(());
        }
        let mut object: serde_json::Value =
            serde_json::from_str(&Format::JSON.sweep(&outcome.sweep)?)
                .expect("the JSON format writes JSON");
        (object["program"], object["result"]) = (files.label().into(), word.to_lowercase().into());
        object["summary"] = outcome.text.trim_end().into();
        println!("{object}");
        Ok(())
    }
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
    if args.simulated_timeout.max(args.max_stall) > Some(SIMULATED_TIME_MAX) {
        let message = "--simulated-timeout and --max-stall must be at most 30m";
        return Err(Error::Usage(message.to_string()));
    }
    squall_supervisor::internal::check_platform().map_err(|why| Error::Usage(why.to_string()))?;
    let programs = args.test_command()?.write_files(&args.reports)?;
    let (mut exit, mut failures, mut idle) = (None, 0, Vec::new());
    let search = TestRun {
        known: args.known.sources(),
        shard: args.search.shard,
        // In a whole project, some binaries have no tests or no threads.
        skips_idle: programs.len() > 1,
        cause_percent: args.search.cause_share,
    };
    for files in &programs {
        let (outcome, word) = run_one(args, &search, files, builtin)?;
        args.print(files, &outcome, word)?;
        if outcome.is_idle && search.skips_idle {
            idle.push(outcome.sweep);
            continue;
        }
        failures += outcome.sweep.failures().len() as u64;
        sweeps.push(outcome.sweep);
        if exit.is_none() || (outcome.exit != Exit::Ok && exit != Some(Exit::Violation)) {
            exit = Some(outcome.exit);
        }
        if failures >= args.max_fail() || outcome.exit == Exit::Interrupted {
            break;
        }
    }
    if exit.is_none() {
        let line = "UNKNOWN  no program had anything to explore\n";
        if args.json {
            eprint!("{line}")
        } else {
            show(line)
        }
        *sweeps = idle;
    }
    Ok(exit.unwrap_or(Exit::Inconclusive))
}

fn run_one(
    args: &Args,
    search: &TestRun,
    files: &TestFiles,
    builtin: &Systems,
) -> Result<(TestOutcome, &'static str), Error> {
    squall_report::clear_system_options();
    let options = SystemOptions::of_file(files.system_file());
    let mut systems = options.apply(builtin, true)?;
    options.warn_about_host();
    on_probe_note(&mut systems, |note| eprintln!("{note}"));
    let progress = Progress::new();
    search.run(
        files,
        &args.options(builtin),
        &systems,
        interrupt::flag(),
        &|event| match event {
            SweepEvent::Progress { done, total, .. } => {
                progress.update(|| format!("{}: {done} of {total} runs", files.label()))
            }
            SweepEvent::RunsEnded => progress.clear(),
            event => print_shrinking(event, &progress),
        },
    )
}
