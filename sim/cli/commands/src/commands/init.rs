//! `squall init`: writes an example service, its harness and two scenarios.

use squall_engine::{Error, Exit};
use squall_init::Source;
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// A new or empty directory, or an existing Cargo project to add a harness to
    dir: PathBuf,
    /// Depend on Squall in this git repository [default: the one this program was built from]
    #[arg(long, value_name = "URL")]
    git: Option<String>,
    /// Pin this commit, given as a full hash [default: the one this program was built from]
    #[arg(long, value_name = "COMMIT")]
    rev: Option<String>,
    /// Depend on a local checkout of Squall instead of a git repository
    #[arg(long, value_name = "DIR", alias = "squall", conflicts_with_all = ["git", "rev"])]
    path: Option<PathBuf>,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Error> {
    let source = match &args.path {
        Some(checkout) => Source::path(checkout),
        None => Source::git(args.git.as_deref(), args.rev.as_deref()),
    };
    let summary = source
        .and_then(|source| squall_init::create(&args.dir, &source))
        .map_err(|error| Error::Usage(error.to_string()))?;
    println!("{summary}");
    Ok(Exit::Ok)
}
