//! `squall lint`: reports every error in scenarios, plans and system files, without running them.

use crate::system_file::{self, SystemOptions};
use serde_json::json;
use squall_engine::{
    Error, Exit, Systems, known,
    project::read_project_file,
    scenario::{LoadedScenario, find_files, load_unmeasured},
    sweep::{Owner, Owners, is_known_list},
};
use squall_report::describe_gap;
use squall_scenario::ForeseenGap;
use std::path::{Path, PathBuf};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Scenarios, plans, system files, lists of known failures, or directories of them; `-` is
    /// standard input
    #[arg(required = true)]
    paths: Vec<PathBuf>,
    /// Print JSON: one object per error
    #[arg(long)]
    json: bool,
}

/// Loads `file` with the system to which it belongs. Returns `None` for a plan of `squall test`, whose
/// system file only that command can write.
fn load(
    file: &Path,
    owner: Owner,
    systems: &Systems,
    builtin: &Systems,
) -> Result<Option<LoadedScenario>, Error> {
    let load_with = |path: &PathBuf| {
        let options = SystemOptions::default().or_file(Some(path.clone()));
        load_unmeasured(file, &[], &options.apply(builtin, false)?)
    };
    match owner {
        Owner::Tested => load_unmeasured(file, &[], systems).map(Some),
        Owner::BuiltIn => load_unmeasured(file, &[], builtin).map(Some),
        Owner::TestCommand => Ok(None),
        Owner::SystemFiles(paths) => match paths.iter().find_map(|path| load_with(path).ok()) {
            Some(loaded) => Ok(Some(loaded)),
            None => load_with(&paths[0]).map(Some),
        },
    }
}

pub(crate) fn run(args: &Args, systems: &Systems, builtin: &Systems) -> Result<Exit, Error> {
    let files = find_files(&args.paths)?;
    if files.is_empty() {
        eprintln!("nothing is selected: no scenario was found");
        return Ok(Exit::Nothing);
    }
    let mut owners = Owners::new(systems);
    let mut errors = 0;
    let mut open = 0;
    for file in &files {
        if file.ends_with(squall_init::PROJECT_FILE) {
            read_project_file(file)?;
            continue;
        }
        let result = system_file::lint(file).unwrap_or_else(|| {
            if is_known_list(file) {
                for warning in known::unknown_checkers(&known::read(file)?, systems) {
                    eprintln!("warning: {}: {warning}", file.display());
                }
                return Ok(());
            }
            let Some(loaded) = load(file, owners.of(file)?, systems, builtin)? else {
                let test = squall_report::command("test");
                eprintln!(
                    "note: {} belongs to `{test}`, which checks it",
                    file.display()
                );
                return Ok(());
            };
            system_file::note_omitted_faults(&loaded.scenario);
            for gap in loaded.scenario.foreseen_gaps() {
                open += 1;
                print_gap(file, &gap, args.json);
            }
            Ok(())
        });
        let diagnostics = match result {
            Ok(()) => continue,
            Err(Error::Scenario(diagnostics)) => diagnostics,
            Err(error) => return Err(error),
        };
        errors += diagnostics.all.len();
        if !args.json {
            eprintln!("{diagnostics}");
            continue;
        }
        for diagnostic in &diagnostics.all {
            let (line, column) = diagnostic.position();
            let entry = json!({
                "format": 1,
                "file": file.display().to_string(),
                "line": line,
                "column": column,
                "length": diagnostic.length(),
                "message": diagnostic.message,
                "help": diagnostic.help,
            });
            println!("{entry}");
        }
    }
    if !args.json {
        let suffix = |count: usize| if count == 1 { "" } else { "s" };
        let gaps = match open {
            0 => String::new(),
            _ => format!(", {open} open obligation{}", suffix(open)),
        };
        println!(
            "{} file{}, {errors} error{}{gaps}",
            files.len(),
            suffix(files.len()),
            suffix(errors)
        );
    }
    Ok(match (errors, open) {
        (0, 0) => Exit::Ok,
        (0, _) => Exit::Inconclusive,
        _ => Exit::Scenario,
    })
}

/// Prints an obligation that every sweep of `file` would leave open.
fn print_gap(file: &Path, gap: &ForeseenGap, is_json: bool) {
    let message = describe_gap(std::slice::from_ref(&gap.name), "any plan", &gap.reason);
    if is_json {
        let entry = json!({
            "format": 1,
            "file": file.display().to_string(),
            "line": 1,
            "column": 1,
            "length": 0,
            "message": message,
            "help": null,
        });
        println!("{entry}");
    } else {
        println!("UNKNOWN  {}: {message}", file.display());
    }
}
