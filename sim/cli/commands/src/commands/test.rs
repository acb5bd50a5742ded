//! `squall test`: runs one command under many thread schedules and power losses.

use super::sweep::print_shrinking;
use crate::{
    groups::{Junit, KnownArgs, Search, Seeds, default, incomplete},
    system_file::SystemOptions,
    terminal::{Progress, show},
};
use clap::builder::NonEmptyStringValueParser;
use squall_engine::{
    Error, Exit, Systems, interrupt,
    process::this_program,
    sweep::{SweepEvent, SweepOptions},
    test_command::{ProgramOutcome, SuiteOutcome, TestCommand, TestFiles, TestRun},
};
use squall_input::{
    secrets::{
        SHELL_PREFIX, Secrets, find_in_arguments, find_in_text, find_in_variable, from_shell,
        remove_public,
    },
    units,
};
use squall_report::{Format, combined_junit, tests_junit};
use squall_scenario::CrashStates;
use std::{
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    time::Duration,
};

const CRASHES: &str = "Power losses";
const DEFAULT_BUDGET: Duration = Duration::from_secs(60);
/// The number of seeds of each test if the budget should end the search.
const MANY_SEEDS: u64 = 100_000;
const SIMULATED_TIME_MAX: Duration = Duration::from_secs(30 * 60);

#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
enum Disk {
    Posix,
    Ext4,
}

#[derive(clap::Args)]
#[command(mut_arg(
    "count",
    default("as many as --budget allows, or else 200 for each test, or 20 with --check")
))]
#[command(mut_arg("max_fail", default("1")))]
#[command(mut_arg(
    "budget",
    default("1m for the whole command, or none with --count, --seeds or --check")
))]
pub(crate) struct Args {
    /// The program and its arguments, such as `go test ./...`, `cargo test`, `pytest` or `ctest`
    #[arg(required = true, last = true)]
    command: Vec<String>,
    #[command(flatten)]
    seeds: Seeds,
    #[command(flatten)]
    search: Search,
    /// Set a variable, or pass on its current value; can be repeated. Tests also get those that their code names
    #[arg(long, value_name = "NAME[=VALUE]", value_parser = parse_variable)]
    env: Vec<(String, String)>,
    /// Make this path outside the project readable; can be repeated
    #[arg(long, value_name = "PATH")]
    mount: Vec<PathBuf>,
    /// Simulated time after which the command counts as hung [default: 2m]
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    simulated_timeout: Option<Duration>,
    /// Longest stall of a thread [default: 8ms]
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    max_stall: Option<Duration>,
    /// The CPU that the command sees [default: portable, which is x86-64-v2]
    #[arg(long, value_name = "MODEL", value_parser = ["portable", "x86-64-v3", "host"])]
    cpu_model: Option<String>,
    /// Pass even if the row with this name is `unknown`; can be repeated
    #[arg(long, value_name = "NAME")]
    allow_untested: Vec<String>,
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
        command.allow_untested.clone_from(&self.allow_untested);
        command.is_like_ext4 = self.disk == Some(Disk::Ext4);
        command.cpu_model = self.cpu_model.clone().filter(|it| it != "portable");
        if let Some(states) = self.states.clone() {
            squall_engine::test_command::set_crash_states(&mut command, states);
        }
        command.timeout = self.simulated_timeout.unwrap_or(command.timeout);
        command.max_stall = self.max_stall.unwrap_or(command.max_stall);
        let count = self.fills_budget().then_some(MANY_SEEDS);
        command.seeds = self.seeds.range(count.unwrap_or(command.seeds.end))?;
        Ok(command)
    }

    /// Returns the secrets of the three commands, by the names of the variables that will have them.
    fn secrets(&self) -> Result<Secrets, Error> {
        let words = Vec::from_iter(self.command.iter().map(String::as_str));
        let others = || self.check.iter().chain(&self.prepare);
        let mut found = find_in_arguments(&words);
        found.extend(others().flat_map(|text| find_in_text(text)));
        remove_public(&mut found, words.first().copied());
        let mut all = Vec::new();
        // These names are taken.
        for text in self.command.iter().chain(others()) {
            all.extend(from_shell(text).map_err(Error::Usage)?);
        }
        all.extend(
            (found.into_iter()).map(|(name, value)| (format!("{SHELL_PREFIX}{name}"), value)),
        );
        Ok(Secrets::of_values(&all))
    }

    fn fills_budget(&self) -> bool {
        self.search.options().time_budget.is_some() && !self.seeds.has_count()
    }

    fn options(&self, builtin: &Systems) -> SweepOptions {
        let is_open_ended = !self.seeds.has_count() && self.check.is_none();
        let (options, limits) = (self.search.options(), builtin.limits());
        SweepOptions {
            reports: self.reports.clone(),
            max_fail: self.search.max_fail.or(Some(1)),
            time_budget: options
                .time_budget
                .or(is_open_ended.then_some(DEFAULT_BUDGET)),
            timeout: limits.wall_time,
            memory_limit: limits.memory,
            ..options
        }
    }

    fn to_junit(&self, suite: &SuiteOutcome) -> String {
        let all = suite.programs.iter();
        if self.check.is_some() {
            let counted = all.filter(|it| !it.outcome.is_idle || suite.exit == Exit::Inconclusive);
            return combined_junit(&Vec::from_iter(counted.map(|it| it.outcome.sweep.clone())));
        }
        let only_line = || suite.programs.last()?.outcome.text.lines().last();
        let problem = suite.last_line.as_deref().or_else(only_line);
        let programs = Vec::from_iter(all.map(|it| (&*it.label, &*it.tests, &it.outcome.sweep)));
        tests_junit(&programs, problem.filter(|_| suite.exit != Exit::Ok))
    }

    fn print(&self, program: &ProgramOutcome) -> Result<(), Error> {
        let outcome = &program.outcome;
        if !self.json {
            show(&outcome.text);
            return Ok(());
        }
        let mut object: serde_json::Value =
            serde_json::from_str(&Format::JSON.sweep(&outcome.sweep)?)
                .expect("the JSON format writes JSON");
        object["program"] = program.label.clone().into();
        object["result"] = program.word.to_lowercase().into();
        object["summary"] = outcome.text.trim_end().into();
        object["tests"] = serde_json::json!(program.tests);
        println!("{object}");
        Ok(())
    }
}

/// Restarts this program with each secret of its arguments in its environment, and with only the name
/// among its arguments. Runs read such a variable, so that no file stores its value.
fn move_secrets_to_environment(args: &Args) -> Result<(), Error> {
    let mut arguments = Vec::from_iter(std::env::args_os().skip(1));
    let (mut command, mut has_secret) = (this_program(), false);
    for (name, value) in &args.env {
        if find_in_variable(name, value).is_empty() {
            continue;
        }
        for argument in arguments.iter_mut().take_while(|it| *it != "--") {
            for prefix in ["", "--env="] {
                if *argument == *format!("{prefix}{name}={value}") {
                    *argument = format!("{prefix}{name}").into();
                    has_secret = true;
                    command.env(name, value);
                }
            }
        }
    }
    let secrets = args.secrets()?;
    let first_word = arguments.len().saturating_sub(args.command.len());
    for (index, argument) in arguments.iter_mut().enumerate() {
        let Some(text) = argument.to_str() else {
            continue;
        };
        let mut others = args.check.iter().chain(&args.prepare);
        let stored = secrets.add_variables(text);
        if stored != text && (index >= first_word || others.any(|it| text.ends_with(it))) {
            *argument = stored.into();
            has_secret = true;
        }
    }
    command.envs((&secrets).into_iter().cloned());
    if has_secret {
        return Err(Error::io(Path::new("squall"))(
            command.args(arguments).exec(),
        ));
    }
    Ok(())
}

pub(crate) fn run(args: &Args, builtin: &Systems) -> Result<Exit, Error> {
    move_secrets_to_environment(args)?;
    let write_problem = |text: &str| args.junit.write(|| Ok(combined_junit(&[incomplete(text)])));
    write_problem("the test did not finish")?;
    let suite = search(args, builtin).or_else(|it| write_problem(&it.to_string()).and(Err(it)))?;
    suite.programs.iter().try_for_each(|it| args.print(it))?;
    match &suite.last_line {
        Some(line) if args.json => eprintln!("{line}"),
        Some(line) => show(&format!("{line}\n")),
        None => {}
    }
    args.junit.write(|| Ok(args.to_junit(&suite)))?;
    Ok(suite.exit)
}

fn search(args: &Args, builtin: &Systems) -> Result<SuiteOutcome, Error> {
    if args.simulated_timeout.max(args.max_stall) > Some(SIMULATED_TIME_MAX) {
        let message = "--simulated-timeout and --max-stall must be at most 30m";
        return Err(Error::Usage(message.to_string()));
    }
    if args.search.work_budget().is_some() {
        let message = "the --budget of `test` is a time, such as 10m; to fix the work, use --count";
        return Err(Error::Usage(message.to_string()));
    }
    squall_supervisor::check_platform().map_err(|why| Error::Usage(why.to_string()))?;
    let programs = args.test_command()?.write_builds(&args.reports, true)?;
    let search = TestRun {
        known: args.known.sources(),
        shard: args.search.shard,
        fills_budget: args.fills_budget(),
        has_default_budget: args.search.options().time_budget.is_none(),
        cause_percent: args.search.cause_share,
    };
    let load = |files: &TestFiles| {
        squall_report::clear_system_options();
        let options = SystemOptions::of_file(files.system_file());
        let mut systems = options.apply(builtin, true)?;
        options.warn_about_host();
        options.warn_about_project();
        options.require_current_programs()?;
        systems.on_probe_note(|note| eprintln!("{note}"));
        Ok(systems)
    };
    let (progress, options) = (Progress::new(), args.options(builtin));
    let on_event = |event: SweepEvent<'_>| match event {
        SweepEvent::TestProgress {
            program,
            started,
            tests,
            schedules,
        } => progress
            .update(|| format!("{program}: {started} of {tests} tests, {schedules} schedules")),
        SweepEvent::Progress { done, total, .. } if args.check.is_some() => {
            progress.update(|| format!("{done} of {total} runs"))
        }
        SweepEvent::RunsEnded => progress.clear(),
        event => print_shrinking(event, &progress),
    };
    search.run(&programs, &load, &options, interrupt::flag(), &on_event)
}
