//! `squall bisect`: finds the first commit at which a plan fails.

use crate::{groups::KnownArgs, system_file::SystemOptions};
use serde_json::json;
use squall_engine::{
    Error, Exit, Systems,
    bisect::{BisectEvent, BisectOptions, BisectOutcome, BisectSubject, bisect_subject},
    interrupt,
};
use squall_scenario::ATTEMPTS_MAX;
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
    /// The shell command that builds each commit, in the project's top directory [default: none for
    /// a system file, otherwise a release build]
    #[arg(long, value_name = "COMMAND")]
    build: Option<String>,
    /// Without a system file, the harness or Squall that the build produces [default: this
    /// program's release build]
    #[arg(long, value_name = "PATH")]
    squall: Option<PathBuf>,
    /// The number of timings to try at each commit [default: enough for the failure rate that
    /// `shrink` or `keep` measured, and at least 10]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=ATTEMPTS_MAX))]
    count: Option<u64>,
    /// Print the result as one JSON object
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    known: KnownArgs,
}

pub(crate) fn run(args: &Args, system: &SystemOptions, systems: &Systems) -> Result<Exit, Error> {
    let options = BisectOptions {
        good: args.good.clone(),
        bad: args.bad.clone(),
        build: args.build.clone(),
        binary: args.squall.clone(),
    };
    let subject = BisectSubject {
        service: system.service()?,
        count: args.count,
        known: args.known.sources(),
    };
    if subject.service.is_some() && args.squall.is_some() {
        let problem = "--squall has no effect with a system file: use --node-binary for the service's program";
        return Err(Error::Usage(problem.to_string()));
    }
    let on_event = |event| match event {
        BisectEvent::Timings(count) => eprintln!("timings for each commit: {count} (--count)"),
        BisectEvent::Verifying(end) => eprintln!("building and testing the {end} commit"),
        BisectEvent::Searching => eprintln!("searching the commits in between"),
        _ => {}
    };
    let cancel = interrupt::flag();
    let (outcome, plan) =
        bisect_subject(&args.plan, &options, &subject, systems, cancel, &on_event)?;
    let label = squall_report::system_label(&plan.system, plan.system_file());
    let (exit, text, mut object) = match outcome {
        BisectOutcome::Found { hash, subject } => (
            Exit::Ok,
            format!("first failing commit on {label}: {hash} {subject}"),
            json!({ "result": "found", "commit": hash, "subject": subject }),
        ),
        BisectOutcome::Inconclusive { log } => (
            Exit::Inconclusive,
            format!(
                "the first failing commit on {label} could not be identified, because some commits \
                 could not be tested. It is one of:\n{log}"
            ),
            json!({ "result": "inconclusive", "candidates": Vec::from_iter(log.lines()) }),
        ),
        BisectOutcome::Cancelled => return Ok(Exit::Interrupted),
    };
    object["format"] = 1.into();
    object["system"] = plan.system_file().unwrap_or(&plan.system).into();
    println!("{}", if args.json { object.to_string() } else { text });
    Ok(exit)
}
