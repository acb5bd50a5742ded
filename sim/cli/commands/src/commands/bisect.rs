//! `squall bisect`: finds the first commit at which a plan fails.

use squall_engine::{
    Error, Exit, Systems,
    bisect::{BisectEvent, BisectOptions, BisectOutcome, bisect},
    interrupt,
};
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The plan to test: a plan file, an exported zip, or a saved run's directory (uses
    /// plan.min.yaml if present, otherwise plan.yaml)
    plan: PathBuf,
    /// A commit at which the plan passes
    #[arg(long, value_name = "REV")]
    good: String,
    /// A commit at which the plan fails
    #[arg(long, value_name = "REV", default_value = "HEAD")]
    bad: String,
    /// The command that builds the program at each commit [default: a release build of the project
    /// in the current directory]
    #[arg(long, value_name = "COMMAND")]
    build: Option<String>,
    /// The path of the built program [default: this program's release build]
    #[arg(long, value_name = "PATH")]
    binary: Option<PathBuf>,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let options = BisectOptions {
        good: args.good.clone(),
        bad: args.bad.clone(),
        build: args.build.clone(),
        binary: args.binary.clone(),
    };
    let on_event = |event| match event {
        BisectEvent::Verifying(end) => eprintln!("building and testing the {end} commit"),
        BisectEvent::Searching => eprintln!("searching the commits in between"),
        _ => {}
    };
    match bisect(&args.plan, &options, systems, interrupt::flag(), &on_event)? {
        BisectOutcome::Found { hash, subject } => {
            println!("first failing commit: {hash} {subject}");
            Ok(Exit::Ok)
        }
        BisectOutcome::Inconclusive { log } => {
            println!("the first failing commit could not be identified:\n{log}");
            Ok(Exit::Inconclusive)
        }
        BisectOutcome::Cancelled => Ok(Exit::Interrupted),
    }
}
