//! `squall night`: generates scheduled test jobs, and tracks the failures that they find over time.

mod history;
mod init;

use crate::system_file::SystemOptions;
use squall_engine::{
    Error, Exit, Systems,
    night::{JobExtras, NightWarning},
};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Generate a scheduled job for cron, GitHub, GitLab, Kubernetes or Slurm
    Init(Box<init::Args>),
    /// Add a sweep's results to the history of nightly runs, and report which findings (distinct
    /// failures) are new, ongoing, resolved or regressed
    Add(history::AddArgs),
    /// Add a failure to known-failures.yaml, so that it does not fail sweeps until a given date
    MarkKnown(history::MarkKnownArgs),
    /// Render the history of nightly runs as an HTML page
    Page(history::PageArgs),
}

impl Args {
    /// Moves to the project's top directory, if the subcommand writes a job, which runs there.
    pub(crate) fn enter_project(&mut self, options: &mut SystemOptions) -> Result<(), Error> {
        match &mut self.command {
            Command::Init(args) => args.enter_project(options),
            Command::Add(_) | Command::MarkKnown(_) | Command::Page(_) => Ok(()),
        }
    }
}

/// Returns what a job needs for the system file. Fails if the job's files would have a secret.
fn job_extras(options: &SystemOptions) -> Result<JobExtras, Error> {
    let extras = options.job_extras()?;
    let mut commands = extras.system_commands.iter();
    match commands.find(|command| extras.secrets.are_in(command.as_bytes())) {
        Some(command) => Err(Error::Usage(format!(
            "a job's files must not hold the secret in `install.run`: write `{}`, and give the job \
             that variable",
            squall_input::escape(&extras.secrets.hide(command))
        ))),
        None => Ok(extras),
    }
}

pub(crate) fn run(args: &Args, options: &SystemOptions, systems: &Systems) -> Result<Exit, Error> {
    let warn = &|warning: NightWarning| eprintln!("warning: {warning}");
    match &args.command {
        Command::Init(args) => init::run(args, job_extras(options)?, systems, warn),
        Command::Add(args) => history::add(args, warn),
        Command::MarkKnown(args) => history::mark_known(args, warn),
        Command::Page(args) => history::page(args, warn),
    }
}
