//! `squall seed`: one run of a sweep, in a process of its own. Not for people: it prints one record.

use clap::Parser as _;
use squall_engine::artifacts::save_plan;
use squall_engine::{
    Error, Exit, Systems,
    artifacts::{run_dir, save_to},
    fork_server,
    process::write_unlocked,
    run::run_once,
    scenario::{LoadedScenario, load},
};
use squall_history::write_jsonl;
use squall_report::{Canary, Ending, Meaning, Record};
use squall_scenario::plan;
use std::{
    fs,
    io::Write as _,
    path::{Path, PathBuf},
};

#[derive(clap::Args)]
pub(crate) struct Args {
    scenario: PathBuf,
    /// Without it, the file is a plan
    #[arg(long)]
    seed: Option<u64>,
    #[arg(long)]
    bug: Vec<String>,
    /// Where the run is kept if it fails
    #[arg(long)]
    keep: Option<PathBuf>,
    /// End when standard input does: the sweep is gone then
    #[arg(long)]
    ends_with_parent: bool,
    /// Where the history goes
    #[arg(long)]
    history: Option<PathBuf>,
}

/// What a fork server is asked for.
#[derive(clap::Parser)]
#[command(no_binary_name = true)]
struct Request {
    #[command(flatten)]
    args: Args,
    /// Whether its process may make another run
    #[arg(long)]
    stays: bool,
}

/// `squall seeds`: a run for each line of standard input, in forked processes.
pub(crate) fn serve(systems: &Systems) -> Result<Exit, Error> {
    fork_server::end_with_parent();
    systems.all().iter().for_each(|pack| pack.prepare());
    let mut asked = fork_server::serve();
    while let Some(arguments) = asked.map_err(Error::io(Path::new("standard input")))? {
        let request =
            Request::try_parse_from(arguments).map_err(|e| Error::Usage(e.to_string()))?;
        if request.stays {
            fork_server::settle();
        }
        // What has gone wrong may have left something behind.
        if record(&request.args, systems)? != Ending::Valid || !request.stays {
            break;
        }
        asked = fork_server::stay();
    }
    Ok(Exit::Ok)
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    if args.ends_with_parent {
        squall_engine::supervise::end_with_parent();
    }
    record(args, systems).map(|_| Exit::Ok)
}

/// Makes the run, and prints its record.
fn record(args: &Args, systems: &Systems) -> Result<Ending, Error> {
    let started = cpu_time::ProcessTime::now();
    let LoadedScenario { scenario, source } = load(&args.scenario, &args.bug, systems)?;
    let plan = plan(&scenario, args.seed.unwrap_or(0));
    let judged = match run_once(&plan, systems) {
        Err(Error::Aborted(aborted)) => {
            let mut record =
                aborted.to_record(&plan.name, plan.seed.as_deref().unwrap_or_default());
            record.canary = plan.expect.checker().map(|checker| Canary {
                checker: checker.to_string(),
                caught: false,
            });
            record.cpu_s = started.elapsed().as_secs_f64();
            let saved = args
                .keep
                .as_ref()
                .and_then(|dir| save_plan(&plan, &run_dir(dir, &plan)).ok());
            record.kept = saved.map(|dir| dir.dir().display().to_string());
            write_unlocked(std::io::stdout(), &format!("\n{}\n", record.to_line()))
                .map_err(Error::io(Path::new("standard output")))?;
            return Ok(record.verdict);
        }
        judged => judged?,
    };
    if let Some(path) = &args.history {
        let mut file = std::io::BufWriter::new(fs::File::create(path).map_err(Error::io(path))?);
        write_jsonl(&judged.run.history, &mut file)
            .and_then(|()| file.flush())
            .map_err(Error::io(path))?;
    }
    let mut record = Record::of(&judged.report, plan.expect.checker());
    // A canary's violation is what it is for.
    let worth_keeping = record.meaning() != Meaning::Met;
    if let Some(dir) = args.keep.as_ref().filter(|_| worth_keeping) {
        let dir = run_dir(dir, &plan);
        // The verdict stands, whether it can be kept or not.
        match save_to(&plan, Some(&source), &judged, &dir) {
            Ok(_) => record.kept = Some(dir.display().to_string()),
            Err(failure) => {
                _ = record.reasons.insert(
                    "harness".to_string(),
                    format!("not kept: {}", failure.to_string().trim()),
                )
            }
        }
    }
    // On a line of its own: the service may have begun one.
    println!("\n{}", record.to_line());
    Ok(record.verdict)
}
