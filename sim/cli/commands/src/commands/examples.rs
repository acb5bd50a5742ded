//! `squall examples`: writes the bundled scenarios and system files, so that an installed binary
//! needs no checkout.

use squall_engine::{Error, Exit, Systems, reference};
use squall_input::atomic;
use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// The path and contents of each bundled scenario. The build script generates this table.
const SCENARIOS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/examples.rs"));

/// The path and contents of each bundled system file, of its scripts and scenarios, and of the
/// schema.
pub(super) const SYSTEM_FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/systems.rs"));

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The directory for the scenarios. Existing files are never overwritten [default: scenarios]
    dir: Option<PathBuf>,
    /// The directory for the system files [default: systems, unless the scenarios' directory is
    /// given]
    #[arg(long, value_name = "DIR")]
    systems: Option<PathBuf>,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let schema = reference::json_schema(systems);
    let dir = args.dir.as_deref().unwrap_or(Path::new("scenarios"));
    write_missing(dir, &[SCENARIOS, &[("schema.json", &schema)]].concat())?;
    let default = args.dir.is_none().then_some(Path::new("systems"));
    if let Some(dir) = args.systems.as_deref().or(default) {
        write_missing(dir, SYSTEM_FILES)?;
    }
    let first = dir.join("tutorial/01-no-faults.yaml");
    println!(
        "next: {}",
        squall_report::CommandLine::new("run").path(&first)
    );
    Ok(Exit::Ok)
}

/// Writes those of `files` that `dir` does not have yet, and prints a summary.
fn write_missing(dir: &Path, files: &[(&str, &str)]) -> Result<(), Error> {
    let (mut missing, mut unchanged, mut edited) = (Vec::new(), 0, 0);
    for (name, contents) in files {
        let path = dir.join(name);
        match fs::read(&path) {
            Ok(existing) if existing == contents.as_bytes() => unchanged += 1,
            Ok(_) => {
                eprintln!(
                    "warning: {} differs from the bundled file and was not replaced",
                    path.display()
                );
                edited += 1;
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                missing.push((path, *contents));
            }
            Err(error) => return Err(Error::io(&path)(error)),
        }
    }
    atomic::write_all(missing.iter().map(|(path, text)| (&**path, *text)))
        .map_err(|(path, error)| Error::io(path)(error))?;
    let written = missing.len();
    println!(
        "{}: {written} files written, {unchanged} up to date, {edited} edited and left unchanged",
        dir.display()
    );
    Ok(())
}
