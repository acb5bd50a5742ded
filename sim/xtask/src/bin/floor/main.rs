//! Compares the CPU time of the built-in cluster with its floor: openraft alone under the same load.
//!
//! The floor needs tokio's `test-util` feature, which makes tokio slower. So this program does not
//! link the simulator, but starts a release build of `squall`.

mod bare;
mod builtin;
mod load;
mod log;
mod network;
mod state_machine;
mod types;

use clap::{Parser, value_parser};
use load::Cost;
use squall_allocator as _;
use std::{error::Error, path::PathBuf, process::ExitCode};

/// Measure the built-in cluster beside openraft alone, with 3 and 5 nodes
#[derive(Parser)]
struct Args {
    /// A release build of `squall`
    squall: PathBuf,
    /// Number of seeds. Each runs on one side and then on the other
    #[arg(long, default_value_t = 9, value_parser = value_parser!(u64).range(1..=99))]
    seeds: u64,
}

fn main() -> ExitCode {
    match compare(&Args::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn compare(args: &Args) -> Result<(), Box<dyn Error>> {
    for nodes in [3, 5] {
        let (mut builtin, mut bare) = (Cost::default(), Cost::default());
        let mut ratios = Vec::new();
        for seed in 1..=args.seeds {
            let builtin_run = builtin::run(&args.squall, nodes, seed)?;
            builtin_run.check_load("the built-in cluster")?;
            let bare_run = bare::run(nodes, seed)?;
            bare_run.check_load("openraft")?;
            ratios.push(builtin_run.micros_per_operation() / bare_run.micros_per_operation());
            builtin += builtin_run;
            bare += bare_run;
        }
        ratios.sort_by(f64::total_cmp);
        println!("{nodes} nodes");
        println!("  built-in cluster  {builtin}");
        println!("  openraft alone    {bare}");
        println!(
            "  ratio             median {:.2}, from {:.2} to {:.2}",
            ratios[ratios.len() / 2],
            ratios[0],
            ratios[ratios.len() - 1]
        );
    }
    Ok(())
}
