//! `squall bench`: measures the simulator, for Squall's contributors.

mod simulator;

use squall_engine::{Error, Exit, Systems};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    benchmark: Benchmark,
}

#[derive(clap::Subcommand)]
enum Benchmark {
    /// Measure whole runs: by default, five nodes under faults with every checker enabled
    Simulator(simulator::Args),
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    match &args.benchmark {
        Benchmark::Simulator(args) => simulator::run(args, systems),
    }
}
