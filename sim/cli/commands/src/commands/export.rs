//! `squall export`: a kept run as one file, for another machine.

use crate::{Exit, bundle::pack, failure::Failure};
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// A report directory: reports/latest/NAME/SEED
    dir: PathBuf,
    /// The file (NAME-SEED.zip, here)
    #[arg(long)]
    out: Option<PathBuf>,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Failure> {
    if !args.dir.join("plan.yaml").exists() {
        return Err(Failure::Usage(format!(
            "{} holds no plan.yaml: give the directory of one run",
            args.dir.display()
        )));
    }
    let whole = args.dir.canonicalize().map_err(Failure::io(&args.dir))?;
    let mut named: Vec<_> = whole
        .iter()
        .rev()
        .take(2)
        .map(|part| part.to_string_lossy())
        .collect();
    named.reverse();
    let out = args
        .out
        .clone()
        .unwrap_or_else(|| PathBuf::from(format!("{}.zip", named.join("-"))));
    let files = pack(&args.dir, &out)?;
    println!(
        "{files} files; on another machine:\n{}",
        squall_report::CommandLine::replay(&out)
    );
    Ok(Exit::Ok)
}
