//! `squall tune`: rebuilds this program with profile-guided optimization.

use squall_engine::{
    Error, Exit, Systems, interrupt,
    tune::{TuneOptions, TuneStep, tune},
};
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The scenarios to optimize for, or directories of them
    #[arg(required = true)]
    paths: Vec<PathBuf>,
    /// Number of seeds of each scenario to profile
    #[arg(long, value_name = "N", default_value_t = 10)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    count: u64,
    /// The cargo command that builds the program; `--config` and `--target-dir` are appended
    /// [default: a release build of the project in the current directory]
    #[arg(long, value_name = "COMMAND")]
    build: Option<String>,
    /// The target directory; the optimized program is written to DIR/release
    #[arg(long, value_name = "DIR", default_value = "target/tuned")]
    out: PathBuf,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let count = args.count;
    let options = TuneOptions {
        count,
        build: args.build.clone(),
        out: args.out.clone(),
    };
    let on_step = |step| match step {
        TuneStep::Instrument => eprintln!("1 of 3: building an instrumented program"),
        TuneStep::Profile => eprintln!("2 of 3: profiling {count} seeds of each scenario"),
        TuneStep::Optimize => eprintln!("3 of 3: building the optimized program"),
    };
    let Some(tuned) = tune(&args.paths, &options, systems, interrupt::flag(), &on_step)? else {
        return Ok(Exit::Interrupted);
    };
    println!("{}", tuned.binary.display());
    match tuned.cpu_ratio {
        Some(ratio) => {
            println!("the optimized program needs {ratio:.2} times the CPU time of the original")
        }
        None => println!(
            "speed was not compared, because the original and the optimized program differ in \
             their sources or build settings"
        ),
    }
    Ok(Exit::Ok)
}
