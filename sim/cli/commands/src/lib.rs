//! Squall's command line. Call [`main`] with the systems under test.
//!
//! Each subcommand parses its arguments, calls `squall-engine` and prints the result.

mod archive;
mod commands;
mod format;
mod help;
mod seed_range;
mod sweep_report;
mod system_file;
mod terminal;

pub use squall_engine::Exit;
use squall_engine::{Systems, process};

use archive::WithPrograms;
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use squall_run::Pack;
use std::{process::ExitCode, sync::Arc};
use system_file::{SystemOptions, WithSystem};

#[derive(Parser)]
#[command(
    name = "squall",
    version,
    about = "Deterministic chaos testing for distributed systems",
    max_term_width = 100
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Run one command under many thread schedules and, with --check, power losses
    #[cfg(feature = "binary")]
    Test(commands::test::Args),
    /// Run a scenario or plan with one seed or a range of seeds, and check the result
    Run(WithSystem<commands::run::Args>),
    /// Run many seeds of many scenarios, with time and memory limits
    Sweep(WithSystem<commands::sweep::Args>),
    /// Repeat a saved run or a plan exactly
    Replay(WithPrograms<commands::replay::Args>),
    /// Open gdb on a node of a replay, just before the violation
    Debug(WithPrograms<commands::debug::Args>),
    /// Find the smallest plan that still fails in the same way
    Shrink(WithPrograms<commands::shrink::Args>),
    /// Find the faults and targets that a failure needs, and when it became inevitable
    Explain(WithPrograms<commands::explain::Args>),
    /// Combine the results of a sweep that was split with --shard
    Merge(commands::merge::Args),
    /// Generate jobs for scheduled sweeps, and track their failures over time
    Night(commands::night::Args),
    /// Measure the runs and CPU time that scenarios need to detect each planted bug
    Score(WithSystem<commands::score::Args>),
    /// Find the first commit at which a plan fails
    Bisect(commands::bisect::Args),
    /// Rebuild this program with profile-guided optimization
    Tune(commands::tune::Args),
    /// Write a saved run as one file, to replay on another machine
    Export(WithSystem<commands::export::Args>),
    /// Save a failing plan as a regression test, which every sweep runs first
    Keep(WithSystem<commands::keep::Args>),
    /// Find out whether a bug is fixed, by running its plan under many timings
    Verify(WithPrograms<commands::verify::Args>),
    /// Run a scenario's workloads against a real cluster, and check the recorded history
    Record(commands::record::Args),
    /// Check a recorded history from Squall, Porcupine or Jepsen
    Check(commands::check::Args),
    /// Print the plan that a seed produces for a scenario
    Plan(WithSystem<commands::plan::Args>),
    /// Report all errors in scenarios and system files without running them
    Lint(WithSystem<commands::lint::Args>),
    /// Write a starter scenario
    New(commands::new::Args),
    /// Write the bundled scenarios: tutorial, smoke, nightly and more
    #[cfg(feature = "etcd")]
    Examples(commands::examples::Args),
    /// Write the files for testing your service: an unmodified program, or a Rust harness
    Init(commands::init::Args),
    /// Print the JSON Schema for scenarios, for use in editors
    Schema(commands::schema::Args),
    /// List faults, workloads, checkers, bugs and more, or print the scenario reference
    List(WithSystem<commands::list::Args>),
    /// Benchmark the simulator or the linearizability checker
    #[cfg(feature = "etcd")]
    Bench(commands::bench::Args),
    /// Check that this computer can run unmodified binaries, and suggest fixes
    #[cfg(feature = "binary")]
    Doctor(WithSystem<commands::doctor::Args>),
    /// Print a shell completion script
    Completions {
        /// The shell to generate completions for
        shell: clap_complete::Shell,
    },
}

impl Command {
    /// Returns the archive whose programs the command is to run.
    #[cfg(feature = "binary")]
    fn archive(&self) -> Result<Option<std::path::PathBuf>, squall_engine::Error> {
        match self {
            Command::Replay(with) => with.archive(&with.args.plan),
            Command::Debug(with) => with.archive(&with.args.plan),
            Command::Shrink(with) => with.archive(&with.args.plan),
            Command::Explain(with) => with.archive(&with.args.plan),
            Command::Verify(with) => with.archive(&with.args.plan),
            _ => Ok(None),
        }
    }

    fn system_options(&self) -> Option<&SystemOptions> {
        match self {
            Command::Run(with) => Some(&with.options),
            Command::Sweep(with) => Some(&with.options),
            Command::Replay(with) => Some(&with.options),
            Command::Debug(with) => Some(&with.options),
            Command::Shrink(with) => Some(&with.options),
            Command::Explain(with) => Some(&with.options),
            Command::Night(args) => args.system_options(),
            Command::Score(with) => Some(&with.options),
            Command::Keep(with) => Some(&with.options),
            Command::Verify(with) => Some(&with.options),
            Command::Plan(with) => Some(&with.options),
            Command::Lint(with) => Some(&with.options),
            Command::List(with) => Some(&with.options),
            _ => None,
        }
    }
}

/// Prints an error and returns its exit code.
fn fail(error: &squall_engine::Error) -> ExitCode {
    terminal::print_error(error);
    error.code().into()
}

/// Parses the command line, runs the subcommand with these systems under test, and returns the
/// exit code.
pub fn main(systems: Vec<Arc<dyn Pack>>) -> ExitCode {
    let systems = match system_file::of_worker(&Systems::new(systems)) {
        Ok(systems) => systems,
        Err(error) => return fail(&error),
    };
    if let Some(code) = squall_engine::serve_if_worker(&systems) {
        return code;
    }
    let matches = help::grouped(Cli::command()).try_get_matches();
    let cli = match matches.and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(e) => {
            // clap also returns `--help` and `--version` as errors.
            let exit = if e.use_stderr() {
                Exit::Usage
            } else {
                Exit::Ok
            };
            _ = e.print();
            return exit.into();
        }
    };
    let simulates = matches!(
        cli.command,
        Command::Run(_)
            | Command::Sweep(_)
            | Command::Replay(_)
            | Command::Debug(_)
            | Command::Shrink(_)
            | Command::Explain(_)
            | Command::Keep(_)
            | Command::Verify(_)
            | Command::Score(_)
    );
    if simulates && systems.all().iter().any(|pack| !pack.may_share_process()) {
        process::restart_with_fixed_addresses();
    }
    let options = cli.command.system_options();
    #[cfg(feature = "binary")]
    let (systems, _programs) = match cli.command.archive().and_then(|archive| {
        let chosen = archive.zip(options);
        chosen
            .map(|(path, given)| archive::enter(&path, given, &systems))
            .transpose()
    }) {
        Ok(Some((replaced, files))) => (replaced, Some(files)),
        Ok(None) => (systems, None),
        Err(error) => return fail(&error),
    };
    let systems = match options.map(|options| options.apply(&systems, simulates)) {
        Some(Ok(replaced)) => replaced,
        Some(Err(error)) => return fail(&error),
        None => systems,
    };
    if let (Command::Run(_) | Command::Sweep(_), Some(options)) = (&cli.command, options) {
        options.warn_about_host();
    }
    if let Some(options) = options.filter(|_| simulates) {
        options.warn_about_project();
    }
    systems.on_cloning_disabled(|reason| {
        eprintln!(
            "note: each run repeats the setup phase, because cloning is not possible: {reason}"
        );
    });
    if !matches!(cli.command, Command::Score(_)) {
        systems.on_measured(|text| eprintln!("{text}"));
    }
    let result = match cli.command {
        #[cfg(feature = "binary")]
        Command::Test(args) => commands::test::run(&args, &systems),
        Command::Run(with) => commands::run::run(&with.args, &systems),
        Command::Sweep(with) => commands::sweep::run(&with.args, &systems),
        Command::Replay(with) => commands::replay::run(&with.args, &systems),
        Command::Debug(with) => commands::debug::run(&with.args, &systems),
        Command::Shrink(with) => commands::shrink::run(&with.args, &systems),
        Command::Explain(with) => commands::explain::run(&with.args, &systems),
        Command::Merge(args) => commands::merge::run(&args),
        Command::Night(args) => commands::night::run(&args, &systems),
        Command::Score(with) => commands::score::run(&with.args, &systems),
        Command::Bisect(args) => commands::bisect::run(&args, &systems),
        Command::Tune(args) => commands::tune::run(&args, &systems),
        Command::Export(with) => commands::export::run(&with, &systems),
        Command::Keep(with) => commands::keep::run(&with.args, &systems),
        Command::Verify(with) => commands::verify::run(&with.args, &systems),
        Command::Record(args) => commands::record::run(&args, &systems),
        Command::Check(args) => commands::check::run(&args, &systems),
        Command::Plan(with) => commands::plan::run(&with.args, &systems),
        Command::Lint(with) => commands::lint::run(&with.args, &systems),
        Command::New(args) => commands::new::run(&args, &systems),
        #[cfg(feature = "etcd")]
        Command::Examples(args) => commands::examples::run(&args, &systems),
        Command::Init(args) => commands::init::run(&args),
        Command::Schema(args) => commands::schema::run(&args, &systems),
        Command::List(with) => commands::list::run(&with.args, &systems),
        #[cfg(feature = "etcd")]
        Command::Bench(args) => commands::bench::run(&args, &systems),
        #[cfg(feature = "binary")]
        Command::Doctor(with) => commands::doctor::run(&with, &systems),
        Command::Completions { shell } => {
            clap_complete::generate(shell, &mut Cli::command(), "squall", &mut std::io::stdout());
            Ok(Exit::Ok)
        }
    };
    match result {
        Ok(exit) => exit.into(),
        Err(error) => {
            terminal::print_error(&error);
            if error.exit() == Exit::NonDeterminism {
                let runs_binaries = systems.all().iter().any(|pack| pack.runs_binaries());
                terminal::print_nondeterminism_causes(runs_binaries);
            }
            error.code().into()
        }
    }
}
