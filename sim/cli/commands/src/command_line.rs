//! The subcommands, and the groups of options that they share.

use crate::{
    commands,
    invocation::{Invocation, map_commands},
    limits::LimitOptions,
    system_file::SystemOptions,
};
use clap::{Args as _, CommandFactory, FromArgMatches as _, Parser, Subcommand};
use squall_engine::Limits;

/// The commands that can use a system file.
const WITH_SYSTEM: [&str; 17] = [
    "run",
    "sweep",
    "replay",
    "debug",
    "shrink",
    "explain",
    "keep",
    "verify",
    "score",
    "export",
    "bisect",
    "record",
    "plan",
    "lint",
    "list",
    "doctor",
    "night init",
];

/// The commands that can run the programs of an archive.
#[cfg(feature = "binary")]
const WITH_ARCHIVE: [&str; 6] = ["replay", "debug", "shrink", "explain", "keep", "verify"];

/// The commands whose runs can be limited. `sweep` and `score` have limits by default.
const WITH_LIMITS: [&str; 8] = [
    "run", "test", "replay", "shrink", "explain", "keep", "verify", "bisect",
];

#[derive(Parser)]
#[command(
    name = "squall",
    version,
    about = "Deterministic chaos testing for distributed systems",
    max_term_width = 100
)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Run one command under many thread schedules and, with --check, power losses
    #[cfg(feature = "binary")]
    Test(commands::test::Args),
    /// Run a scenario or plan with one seed or a range of seeds, and check the result
    Run(commands::run::Args),
    /// Search for bugs: run many seeds of every scenario
    Sweep(commands::sweep::Args),
    /// Repeat a saved run or a plan exactly
    Replay(commands::replay::Args),
    /// Open gdb on a node of a replay, just before the violation
    Debug(commands::debug::Args),
    /// Find the smallest plan that still fails in the same way
    Shrink(commands::shrink::Args),
    /// Find the faults and targets that a failure needs, and when it became inevitable
    Explain(commands::explain::Args),
    /// Combine the results of a sweep that was split with --shard
    Merge(commands::merge::Args),
    /// Generate jobs for scheduled sweeps, and track their failures over time
    Night(commands::night::Args),
    /// Measure the runs and CPU time that scenarios need to detect each planted bug
    Score(commands::score::Args),
    /// Find the first commit at which a plan fails
    Bisect(commands::bisect::Args),
    /// Rebuild this program with profile-guided optimization
    Tune(commands::tune::Args),
    /// Write a saved run as one file for another machine, or as a script for a real kernel
    Export(commands::export::Args),
    /// Save a failing plan as a regression test, which every sweep runs first
    Keep(commands::keep::Args),
    /// Find out whether a bug is fixed, by running its plan under many timings
    Verify(commands::verify::Args),
    /// Run a scenario's workloads against a real cluster, and check the recorded history
    Record(commands::record::Args),
    /// Check a saved run, or a history from Squall, Porcupine or Jepsen
    Check(commands::check::Args),
    /// Print the plan that a seed produces for a scenario
    Plan(commands::plan::Args),
    /// Report all errors in scenarios and system files without running them
    Lint(commands::lint::Args),
    /// Write a starter scenario
    New(commands::new::Args),
    /// Write the bundled scenarios: tutorial, smoke, nightly and more
    #[cfg(feature = "cluster")]
    Examples(commands::examples::Args),
    /// Write a project that tests your service: a program, Compose files or a Rust harness
    Init(commands::init::Args),
    /// Print the JSON Schema for scenarios, for use in editors
    Schema(commands::schema::Args),
    /// List faults, workloads, checkers, bugs and more, or print the scenario reference
    List(commands::list::Args),
    /// Benchmark the simulator
    #[cfg(feature = "cluster")]
    #[command(hide = true)]
    Bench(commands::bench::Args),
    /// Check that this computer can run unmodified binaries, and suggest fixes
    #[cfg(feature = "binary")]
    Doctor(commands::doctor::Args),
    /// Print a shell completion script
    Completions {
        /// The shell to generate completions for
        shell: clap_complete::Shell,
    },
}

/// Returns the complete command line: every command, with all of its options.
pub fn command() -> clap::Command {
    map_commands(Cli::command(), &|name, mut command| {
        if WITH_SYSTEM.contains(&name) {
            command = SystemOptions::augment_args(command);
        }
        if WITH_LIMITS.contains(&name) {
            command = LimitOptions::augment_args(command);
        }
        #[cfg(feature = "binary")]
        if WITH_ARCHIVE.contains(&name) {
            command = command.arg(crate::archive::option());
        }
        command
    })
}

/// Returns the limits that the user has put on each run.
pub(crate) fn limits(given: &Invocation) -> Result<Limits, clap::Error> {
    if WITH_LIMITS.contains(&given.name.as_str()) {
        LimitOptions::from_arg_matches(&given.matches).map(Limits::from)
    } else {
        Ok(Limits::default())
    }
}
