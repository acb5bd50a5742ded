//! `squall plan`: resolves a scenario's random choices with a seed, and prints the plan.

use squall_engine::{
    Error, Exit, Systems, interrupt,
    run::{SeedSearch, SeedsOptions},
    scenario::{LoadedScenario, load},
};
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The scenario file to generate a plan from
    scenario: PathBuf,
    /// The seed that determines the scenario's random choices
    #[arg(long, default_value_t = 0)]
    seed: u64,
    /// Enable a planted bug; can be repeated
    #[arg(long)]
    bug: Vec<String>,
    /// Print the scenario's calibration instead of a plan. It can replace `calibration: auto`
    #[arg(long, conflicts_with_all = ["seed", "bug"])]
    calibration: bool,
    /// Directory in which --calibration saves the run of a probe that breaks the service
    #[arg(long, default_value = "reports")]
    reports: PathBuf,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let loaded = load(&args.scenario, &args.bug, systems)?;
    if args.calibration {
        let message = "this scenario is not calibrated: add `calibration: auto` to it";
        let values = loaded
            .scenario
            .calibration()
            .ok_or_else(|| Error::Usage(message.to_string()))?;
        print!("{}", values.to_yaml_text());
        return save_failed_probes(&loaded, args, systems);
    }
    crate::system_file::note_omitted_faults(&loaded.scenario);
    let plan = loaded.plan(args.seed);
    print!("{}", plan.to_yaml_text());
    Ok(Exit::Ok)
}

/// Repeats and saves the probes that broke the service. Known failures do not count.
fn save_failed_probes(
    loaded: &LoadedScenario,
    args: &Args,
    systems: &Systems,
) -> Result<Exit, Error> {
    let options = SeedsOptions {
        seeds: 0..1,
        reports: args.reports.clone(),
        ..SeedsOptions::default()
    };
    let mut worst = Exit::Ok;
    for probe in loaded.failed_probes(systems)? {
        let (search, cancel) = (SeedSearch::default(), interrupt::flag());
        let outcome = search.run(&probe, &options, systems, cancel, &|_| {}, &|_| {})?;
        if let Some(finding) = &outcome.finding {
            let name = probe.scenario.seed.as_deref().unwrap_or_default();
            eprintln!("{name}: {}\n  {}", finding.verdict, finding.replay);
        }
        if worst != Exit::Violation && outcome.exit != Exit::Ok {
            worst = outcome.exit;
        }
    }
    Ok(worst)
}
