//! `squall score`: measures how quickly scenarios detect each planted bug.

mod rates;
mod stages;
mod table;
mod words;

use crate::{budget, system_file::SystemOptions, terminal::Progress};
use clap::value_parser;
use squall_engine::{
    Allowance, Error, Exit, Systems, interrupt,
    score::{ScoreEvent, ScoreOptions, score},
    sweep::seed_from_text,
};
use squall_input::units;
use squall_report::CommandLine;
use std::{path::PathBuf, time::Duration};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The scenario files to score, or directories that contain them [default: the files directly
    /// in scenarios/nightly, or else in scenarios; only those with a swarm, if any has one]
    paths: Vec<PathBuf>,
    /// Measure only this planted bug; can be repeated [default: all bugs of the system]
    #[arg(long, value_name = "NAME")]
    bug: Vec<String>,
    /// The system file's parameter whose non-default values are the bugs [default: bug]
    #[arg(long, value_name = "NAME")]
    bug_param: Option<String>,
    /// A list with the `name` and `class` of bugs [default: bugs.yaml beside the system file]
    #[arg(long, value_name = "FILE")]
    classes: Option<PathBuf>,
    /// Search for each bug this many times, with disjoint ranges of seeds
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = value_parser!(u32).range(1..=1000))]
    bases: u32,
    /// CPU time or work that each search may take [default: 600k-units, about 60s]
    #[arg(long, value_name = "TIME", value_parser = budget::parse_limit)]
    budget: Option<Allowance>,
    /// Measure detections for each million units of work. Each bug gets its own seeds, and a search
    /// continues until it has this many detections [default: 10]
    #[arg(long, value_name = "N", num_args = 0..=1, require_equals = true, default_missing_value = "10")]
    #[arg(value_parser = value_parser!(u32).range(1..=100_000))]
    rates: Option<u32>,
    /// Derive the first seed from this text, such as a date or a commit hash [default: start at 0]
    #[arg(long, value_name = "TEXT")]
    seeds_from: Option<String>,
    /// Also score these scenarios, and compare the two. With --rates, this may be the saved --json
    /// output of another build
    #[arg(long, value_name = "PATHS", num_args = 1..)]
    against: Vec<PathBuf>,
    /// Number of parallel searches [default: the number of cores]
    #[arg(long, value_parser = value_parser!(u64).range(1..=256))]
    jobs: Option<u64>,
    /// Wall-clock limit for one run [default: 5m, or longer on a loaded machine]
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    run_timeout: Option<Duration>,
    /// Memory limit for one run [default: 2GiB]
    #[arg(long, value_name = "SIZE", value_parser = super::sweep::parse_memory_limit)]
    memory_limit: Option<u64>,
    /// Directory in which results are stored, and from which they are reused
    #[arg(long, value_name = "DIR", default_value = "reports")]
    reports: PathBuf,
    /// Measure again instead of reusing stored results
    #[arg(long)]
    fresh: bool,
    /// The output format
    #[arg(long, value_name = "NAME", value_enum, default_value_t = Format::Text)]
    format: Format,
    /// Short for --format json
    #[arg(long, conflicts_with = "format")]
    json: bool,
    /// Exit with code 1 unless every bug is detected from more than half of the bases or, with
    /// --rates and --against, if the search is worse or a bug has become rarer
    #[arg(long)]
    strict: bool,
}

#[derive(Clone, Copy, clap::ValueEnum)]
enum Format {
    /// A table for the terminal
    Text,
    /// One object with every result
    Json,
    /// A table for a page or a job summary
    Markdown,
}

impl Args {
    fn options(&self) -> ScoreOptions {
        let mut options = ScoreOptions::default();
        options.paths.clone_from(&self.paths);
        options.against.clone_from(&self.against);
        options.bugs.clone_from(&self.bug);
        options.bug_param.clone_from(&self.bug_param);
        options.classes = self.classes.clone().or_else(default_classes);
        options.bases = self.bases;
        options.first_seed = self.seeds_from.as_deref().map_or(0, seed_from_text);
        let allowance = budget::or_usual(self.budget, 60);
        (options.budget, options.work_budget) = (allowance.time, allowance.work);
        options.rates = self.rates;
        options.jobs = self.jobs;
        options.timeout = self.run_timeout;
        options.memory_limit = self.memory_limit;
        options.reports.clone_from(&self.reports);
        options.fresh = self.fresh;
        options
    }
}

fn default_classes() -> Option<PathBuf> {
    let (_, system) = squall_report::system_options()
        .iter()
        .find(|(name, _)| *name == "--system")?;
    Some(system.with_file_name("bugs.yaml")).filter(|path| path.is_file())
}

pub(crate) fn run(args: &Args, system: &SystemOptions, systems: &Systems) -> Result<Exit, Error> {
    system.require_current_programs()?;
    let progress = Progress::new();
    let on_event = |event: ScoreEvent<'_>| print_event(event, &progress);
    let report = score(&args.options(), systems, interrupt::flag(), &on_event)?;
    progress.clear();
    match if args.json { Format::Json } else { args.format } {
        Format::Text => print!("{}", table::text(&report)),
        Format::Markdown => print!("{}", table::markdown(&report)),
        Format::Json => {
            let json = serde_json::to_string(&report).expect("scores serialize to JSON");
            println!("{json}");
        }
    }
    if !report.complete {
        let without = if args.fresh { " without --fresh" } else { "" };
        eprintln!("interrupted: to continue, run the same command again{without}");
    }
    Ok(report.exit(args.strict))
}

fn print_event(event: ScoreEvent<'_>, progress: &Progress) {
    let line = match event {
        ScoreEvent::Skipped { path, reason } => {
            format!(
                "note: skipped {}, because it {reason}",
                CommandLine::quote(path)
            )
        }
        ScoreEvent::DamagedResult(path) => {
            format!(
                "warning: {}: skipped a damaged result",
                CommandLine::quote(path)
            )
        }
        ScoreEvent::Started { total, stored } if stored > 0 => {
            format!("note: reusing the stored results of {stored} of {total} trials")
        }
        ScoreEvent::Progress(trial) => {
            return progress.update(|| {
                let (bug, seed, cost) = (&trial.bug, trial.first_seed, table::cost(trial));
                format!("{bug} from seed {seed}: {cost} so far")
            });
        }
        ScoreEvent::TrialFinished {
            trial,
            is_against,
            done,
            total,
        } => format!(
            "[{done}/{total}] {} from seed {}{}: {} after {}",
            trial.bug,
            trial.first_seed,
            if is_against { " (--against)" } else { "" },
            match trial.rate().detections {
                0 => "missed".to_string(),
                1 => "detected".to_string(),
                count => format!("detected {count} times"),
            },
            table::cost(trial),
        ),
        _ => return,
    };
    progress.clear();
    eprintln!("{line}");
}
