//! `squall examples`: writes the bundled scenarios, so that an installed binary needs no checkout.

use squall_engine::{Error, Exit, Systems, reference};
use std::{fs, io, path::PathBuf};

/// The path and contents of each bundled scenario. The build script generates this table.
const SCENARIOS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/examples.rs"));

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The directory to write to. Existing files are never overwritten
    #[arg(default_value = "scenarios")]
    dir: PathBuf,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let schema = reference::json_schema(systems);
    let (mut written, mut unchanged, mut edited) = (0, 0, 0);
    for (name, contents) in SCENARIOS
        .iter()
        .copied()
        .chain([("schema.json", schema.as_str())])
    {
        let path = args.dir.join(name);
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
                let parent = path.parent().unwrap_or(&args.dir);
                fs::create_dir_all(parent).map_err(Error::io(parent))?;
                fs::write(&path, contents).map_err(Error::io(&path))?;
                written += 1;
            }
            Err(error) => return Err(Error::io(&path)(error)),
        }
    }
    println!(
        "{}: {written} files written, {unchanged} up to date, {edited} edited and left unchanged",
        args.dir.display()
    );
    let first = args.dir.join("tutorial/01-no-faults.yaml");
    println!(
        "next: {}",
        squall_report::CommandLine::new("run").path(&first)
    );
    Ok(Exit::Ok)
}
