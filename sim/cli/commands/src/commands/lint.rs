//! `squall lint`: reports every error in scenarios and plans, without running them.

use serde_json::json;
use squall_engine::{Error, Exit, Systems, input, scenario::find_files};
use squall_scenario::parse;
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Scenarios, plans, or directories of them; `-` is standard input
    #[arg(required = true)]
    paths: Vec<PathBuf>,
    /// Print JSON: one object per error
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let files = find_files(&args.paths)?;
    if files.is_empty() {
        eprintln!("nothing is selected: there is no .yaml in there");
        return Ok(Exit::Nothing);
    }
    let vocabulary = systems.vocabulary();
    let mut errors = 0;
    for file in &files {
        let diagnostics = match input::read(file)
            .map(|source| parse(&file.display().to_string(), &source, &vocabulary))
        {
            Ok(Ok(_)) => continue,
            Ok(Err(diagnostics)) => diagnostics,
            Err(Error::Scenario(diagnostics)) => *diagnostics,
            Err(failure) => return Err(failure),
        };
        errors += diagnostics.all.len();
        if !args.json {
            eprintln!("{diagnostics}");
            continue;
        }
        for d in &diagnostics.all {
            let (line, column) = d.position();
            let entry = json!({
                "format": 1, "file": file.display().to_string(), "line": line, "column": column, "length": d.length(), "message": d.message, "help": d.help,
            });
            println!("{entry}");
        }
    }
    if !args.json {
        let s = |n: usize| if n == 1 { "" } else { "s" };
        println!(
            "{} file{}, {errors} error{}",
            files.len(),
            s(files.len()),
            s(errors)
        );
    }
    Ok(if errors == 0 {
        Exit::Ok
    } else {
        Exit::Scenario
    })
}
