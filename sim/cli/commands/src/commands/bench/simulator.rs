//! `squall bench simulator`: measures whole runs, in CPU time or in instructions.

use squall_bench::{
    instructions::{self, Reference},
    simulator::{self, Outcome},
};
use squall_engine::{Error, Exit, Systems, run::CheckedRun};
use squall_report::Format;
use std::path::PathBuf;
use tabled::{builder::Builder, settings::Style};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The scenario to measure instead of the built-in one; --instructions accepts several
    scenarios: Vec<PathBuf>,
    /// Print JSON: one line per run
    #[arg(long)]
    json: bool,
    /// Number of runs, one after another in this process [default: 5, or 1 with --json]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    runs: Option<u64>,
    /// The first run's seed
    #[arg(long, default_value_t = 0)]
    seed: u64,
    /// Count the instructions of one run of each scenario with valgrind, which takes about 50 times
    /// as long as the run
    #[arg(long)]
    instructions: bool,
    /// Compare with the instruction counts of this Squall binary
    #[arg(long, value_name = "BINARY", requires = "instructions")]
    against: Option<PathBuf>,
    /// Compare with the instruction counts in this file, and exit with code 1 if a count has grown
    /// by more than --at-most
    #[arg(long, value_name = "FILE", requires = "instructions")]
    baseline: Option<PathBuf>,
    /// The percentage by which an instruction count may exceed its baseline
    #[arg(long, value_name = "PERCENT", default_value_t = 3.0)]
    #[arg(requires = "baseline")]
    at_most: f64,
    /// Write the counts to the --baseline file instead of comparing with it
    #[arg(long, requires = "baseline")]
    write: bool,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    if args.instructions {
        return count_instructions(args);
    }
    if args.scenarios.len() > 1 {
        let message = "to measure more than one scenario, pass --instructions";
        return Err(Error::Usage(message.to_string()));
    }
    let scenario = args.scenarios.first().map(PathBuf::as_path);
    let runs = args.runs.unwrap_or(if args.json { 1 } else { 5 });
    let on_run = |run: &CheckedRun| {
        if args.json {
            print!("{}", Format::JSON.run(&run.report, &run.run.history)?);
        }
        Ok(())
    };
    match simulator::measure(scenario, args.seed, runs, systems, &on_run)? {
        Outcome::NotValid(run) => {
            print!("{}", run.to_text());
            return Ok(Exit::Violation);
        }
        Outcome::Measured(_) if args.json => {}
        Outcome::Measured(summary) => println!("{summary}"),
    }
    Ok(Exit::Ok)
}

fn count_instructions(args: &Args) -> Result<Exit, Error> {
    let reference = Reference {
        binary: args.against.as_deref(),
        baseline: args.baseline.as_deref().filter(|_| !args.write),
    };
    let counts = instructions::compare(&args.scenarios, args.seed, reference)?;
    let mut table = Builder::default();
    table.push_record(["scenario", "million instructions", "before", "ratio"]);
    for count in &counts {
        table.push_record([
            count.scenario.clone(),
            count.millions.to_string(),
            count.reference.map_or("-".into(), |n| n.to_string()),
            count.ratio().map_or("-".into(), |r| format!("{r:.3}")),
        ]);
    }
    println!("{}", table.build().with(Style::psql()));
    let Some(baseline) = &args.baseline else {
        return Ok(Exit::Ok);
    };
    if args.write {
        instructions::write_baseline(&counts, baseline)?;
    }
    if counts.iter().any(|count| count.has_grown_by(args.at_most)) {
        let (percent, baseline) = (args.at_most, baseline.display());
        println!("an instruction count is more than {percent} % above its baseline in {baseline}");
        return Ok(Exit::Violation);
    }
    Ok(Exit::Ok)
}
