//! Creates report directories.

use crate::{Error, clock};
use squall_input::atomic;
use squall_report::{Format, REGISTRY};
use squall_scenario::Plan;
use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// The subdirectory of `reports` that holds the report directories.
const RUNS_DIR: &str = "runs";

/// Creates a report directory below `reports`, and points `reports/latest` to it.
///
/// Its name is the current time, such as `2026-11-23T21-07-25Z`, followed by a number if that name
/// is taken.
pub(crate) fn create_report_dir(reports: &Path) -> Result<PathBuf, Error> {
    let runs = reports.join(RUNS_DIR);
    fs::create_dir_all(&runs).map_err(Error::io(&runs))?;
    let now = chrono::DateTime::<chrono::Utc>::from(clock::now());
    let time = now.format("%Y-%m-%dT%H-%M-%SZ").to_string();
    for attempt in 1..10_000 {
        let name = match attempt {
            1 => time.clone(),
            _ => format!("{time}-{attempt}"),
        };
        let dir = runs.join(&name);
        match fs::create_dir(&dir) {
            Ok(()) => {
                atomic::write(&dir.join("README.md"), readme())
                    .inspect_err(|_| _ = fs::remove_dir(&dir))
                    .map_err(Error::io(&dir))?;
                link_latest(reports, &name);
                return Ok(dir);
            }
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {}
            Err(e) => return Err(Error::io(&dir)(e)),
        }
    }
    let error = io::Error::other("too many reports were created within the same second");
    Err(Error::io(reports)(error))
}

/// Returns the directory for a plan's run within a report directory.
pub(crate) fn run_dir(report_dir: &Path, plan: &Plan) -> PathBuf {
    let seed = plan.seed.as_deref().unwrap_or("plan");
    report_dir.join(&plan.name).join(seed)
}

/// Returns the README that describes the files of a report directory.
fn readme() -> String {
    let formats: String = REGISTRY
        .iter()
        .filter_map(Format::saved_file)
        .map(|(file, description)| format!("| `{file}` | {description} |\n"))
        .collect();
    include_str!("readme.md.in").replace("{{formats}}\n", &formats)
}

/// Atomically points `latest` to the report directory `name`. Errors are ignored, because some
/// file systems have no symbolic links.
pub(crate) fn link_latest(reports: &Path, name: &str) {
    let temporary = reports.join(format!(".latest-{}", std::process::id()));
    _ = fs::remove_file(&temporary);
    if std::os::unix::fs::symlink(Path::new(RUNS_DIR).join(name), &temporary).is_ok()
        && fs::rename(&temporary, reports.join("latest")).is_err()
    {
        _ = fs::remove_file(&temporary);
    }
}
