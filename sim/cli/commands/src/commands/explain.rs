//! `squall explain`: finds the faults and timing that a failure depends on, by rerunning its plan
//! with one change at a time.

use crate::{
    budget,
    terminal::{Progress, show},
};
use squall_engine::{
    Allowance, Error, Exit, Systems,
    explain::{ExplainEvent, ExplainOptions, Finding, explain},
    interrupt,
    result_formats::explain_json,
};
use std::{path::PathBuf, sync::OnceLock};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The failing plan: a plan file, an exported zip, or a saved run's directory (uses
    /// plan.min.yaml if present, otherwise plan.yaml)
    pub(crate) plan: PathBuf,
    /// The CPU time or the work to spend on rerunning the plan; a bare number is seconds [default:
    /// 1.2M-units, about 120s]
    #[arg(long, value_name = "TIME", value_parser = budget::parse)]
    budget: Option<Allowance>,
    /// Number of parallel runs
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=64))]
    jobs: u64,
    /// Print the result as one JSON object
    #[arg(long)]
    json: bool,
    /// Also print the role of each fault, the messages behind a wrong response, and each step
    #[arg(long, conflicts_with = "json")]
    verbose: bool,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let allowance = budget::or_usual(args.budget, 120);
    let systems = &systems.with_work_budget(allowance);
    let options = ExplainOptions {
        budget: allowance.time,
        jobs: args.jobs as usize,
    };
    let progress = Progress::new();
    let limit = match allowance.work {
        Some(_) => String::new(),
        None => format!(" of {:.0}", allowance.time.as_secs_f64()),
    };
    let system = OnceLock::new();
    let on_event = |event: ExplainEvent<'_>| match event {
        ExplainEvent::Progress { runs, cpu_s } => {
            progress.update(|| format!("{runs} runs, {cpu_s:.0}{limit} CPU-seconds"))
        }
        ExplainEvent::System(name) => _ = system.set(name.to_string()),
        ExplainEvent::Finding(finding) if !args.json && (args.verbose || !finding.is_detail()) => {
            progress.clear();
            match (finding, system.get()) {
                (Finding::Plan { .. }, Some(system)) => println!("{finding} on {system}"),
                (Finding::Messages(table), _) => show(table),
                _ if args.verbose => println!("{finding}"),
                _ => println!("{}", finding.to_string().trim_start_matches('\n')),
            }
        }
        ExplainEvent::EnvironmentMismatch(mismatch) => eprintln!("warning: {mismatch}"),
        _ => {}
    };
    let explanation = explain(&args.plan, &options, systems, interrupt::flag(), &on_event)?;
    drop(progress);
    if args.json {
        println!("{}", explain_json(&explanation))
    } else {
        print!("{}", explanation.footer())
    }
    Ok(explanation.exit())
}
