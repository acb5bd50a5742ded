//! The command line as a library: give it your own systems under test with [`main`].

mod commands;
mod format;
mod reference;
mod seed_range;
mod terminal;

pub use squall_engine::Exit;
use squall_engine::{Systems, process};

use clap::{CommandFactory, Parser, Subcommand};
use squall_run::Pack;
use std::{process::ExitCode, sync::Arc};

#[derive(Parser)]
#[command(
    name = "squall",
    version,
    about = "Find out, tonight, whether your cluster loses data.",
    max_term_width = 100
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Run a scenario (or a plan) under one seed or many, and judge it
    Run(commands::run::Args),
    /// Run many seeds of many scenarios, in processes with limits
    Sweep(commands::sweep::Args),
    /// Run a plan again, exactly
    Replay(commands::replay::Args),
    /// Find the smallest plan that still fails
    Shrink(commands::shrink::Args),
    /// Find out what a failure needs: which faults, whom they hit, and from when on it was certain
    Explain(commands::explain::Args),
    /// Put the parts of a sweep together, from wherever they ran
    Merge(commands::merge::Args),
    /// Write the files with which a scheduler sweeps: Slurm, Kubernetes, GitLab, GitHub or cron
    Night(commands::night::Args),
    /// Find the commit with which a plan began to fail
    Bisect(commands::bisect::Args),
    /// Build this program once more, optimised by a profile of its own runs
    Tune(commands::tune::Args),
    /// Write a kept run into one file, which `replay` takes on another machine
    Export(commands::export::Args),
    /// Make a regression of a failing plan: every sweep runs it first
    Keep(commands::keep::Args),
    /// Run the workloads of a scenario against a cluster that really runs, and judge what its clients saw
    Record(commands::record::Args),
    /// Judge a history that somebody recorded: ours, porcupine's, Jepsen's
    Check(commands::check::Args),
    /// Print the plan of a scenario under a seed
    Plan(commands::plan::Args),
    /// Show every mistake of scenarios, without running them
    Lint(commands::lint::Args),
    /// Write a scenario to begin with
    New(commands::new::Args),
    /// Write the bundled scenarios: tutorial, smoke, nightly and more
    #[cfg(feature = "etcd")]
    Examples(commands::examples::Args),
    /// Write a harness for your own service, with an example service and two scenarios
    Init(commands::init::Args),
    /// Print a JSON Schema of scenarios, for editors
    Schema,
    /// List what there is: systems, faults, workloads, checkers, models, bugs, targets, events, failpoints, formats, or the reference
    List(commands::list::Args),
    /// Measure
    #[cfg(feature = "etcd")]
    Bench(commands::bench::Args),
    /// Print completions for a shell
    Completions {
        /// Which shell
        shell: clap_complete::Shell,
    },
    /// One run of a sweep
    #[command(hide = true)]
    Seed(commands::seed::Args),
    /// One run of a sweep for each line of standard input, in forked processes
    #[command(hide = true)]
    Seeds,
}

/// Parses the command line and does what it says, with these systems under test.
pub fn main(systems: Vec<Arc<dyn Pack>>) -> ExitCode {
    let systems = Systems::new(systems);
    if let Some(code) = squall_engine::serve_if_worker(&systems) {
        return code;
    }
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(e) => {
            // Help and version are answers, not mistakes.
            let exit = if e.use_stderr() {
                Exit::Usage
            } else {
                Exit::Ok
            };
            let _ = e.print();
            return exit.into();
        }
    };
    let simulates = matches!(
        cli.command,
        Command::Run(_)
            | Command::Sweep(_)
            | Command::Replay(_)
            | Command::Shrink(_)
            | Command::Explain(_)
            | Command::Keep(_)
    );
    if simulates && systems.all().iter().any(|pack| !pack.may_share_process()) {
        process::restart_with_fixed_addresses();
    }
    let done = match cli.command {
        Command::Run(args) => commands::run::run(&args, &systems),
        Command::Sweep(args) => commands::sweep::run(&args, &systems),
        Command::Replay(args) => commands::replay::run(&args, &systems),
        Command::Shrink(args) => commands::shrink::run(&args, &systems),
        Command::Explain(args) => commands::explain::run(&args, &systems),
        Command::Merge(args) => commands::merge::run(&args),
        Command::Night(args) => commands::night::run(&args),
        Command::Bisect(args) => commands::bisect::run(&args, &systems),
        Command::Tune(args) => commands::tune::run(&args, &systems),
        Command::Export(args) => commands::export::run(&args),
        Command::Keep(args) => commands::keep::run(&args, &systems),
        Command::Record(args) => commands::record::run(&args, &systems),
        Command::Check(args) => commands::check::run(&args, &systems),
        Command::Plan(args) => commands::plan::run(&args, &systems),
        Command::Lint(args) => commands::lint::run(&args, &systems),
        Command::New(args) => commands::new::run(&args, &systems),
        #[cfg(feature = "etcd")]
        Command::Examples(args) => commands::examples::run(&args, &systems),
        Command::Init(args) => commands::init::run(&args),
        Command::Schema => commands::schema::run(&systems),
        Command::List(args) => commands::list::run(&args, &systems),
        #[cfg(feature = "etcd")]
        Command::Bench(args) => commands::bench::run(&args, &systems),
        Command::Completions { shell } => {
            clap_complete::generate(shell, &mut Cli::command(), "squall", &mut std::io::stdout());
            Ok(Exit::Ok)
        }
        Command::Seed(args) => commands::seed::run(&args, &systems),
        Command::Seeds => commands::seed::serve(&systems),
    };
    match done {
        Ok(exit) => exit.into(),
        Err(error) => {
            terminal::print_error(&error);
            error.code().into()
        }
    }
}
