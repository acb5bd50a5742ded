//! `squall night`: generates scheduled jobs, and tracks what their sweeps find over time.

mod drafts;
mod history;
mod init;
mod kubernetes;
mod setup;
mod template;

use squall_engine::{Error, Exit};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    what: What,
}

#[derive(clap::Subcommand)]
enum What {
    /// Generate a scheduled job for cron, GitHub, GitLab, Kubernetes or Slurm
    Init(init::Args),
    /// Add a sweep to the history, and report which findings are new, ongoing, resolved or regressed
    Add(history::Add),
    /// Acknowledge a finding until a date, with a link to its issue
    #[command(visible_alias = "acknowledge")]
    Know(history::Know),
    /// Render the history as an HTML page
    Page(history::Page),
}

pub(crate) fn run(args: &Args) -> Result<Exit, Error> {
    match &args.what {
        What::Init(args) => init::run(args),
        What::Add(args) => history::add(args),
        What::Know(args) => history::know(args),
        What::Page(args) => history::page(args),
    }
}
