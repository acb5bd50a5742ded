//! Writes and checks portable archives, which add the files of the host to a saved run.
//!
//! The caller observes the host, and describes it in a manifest that is opaque to this module.

use crate::{
    Error, Systems,
    artifacts::SavedRun,
    bundle::{self, Programs},
    replay::Replay,
    run::run_once,
    scenario::load_plan,
};
use squall_report::CommandLine;
use std::{
    fmt,
    path::{Path, PathBuf},
};

/// The results of the plans of a saved run: a digest, or the reason for an abort.
#[derive(Debug, PartialEq, Eq)]
pub struct Results {
    original: String,
    shrunk: Option<String>,
}

impl Results {
    /// Runs the plan of the saved run or archive at `path` from scratch, and also its shrunk plan.
    /// Fails if the result is not the saved one.
    pub fn of(path: &Path, systems: &Systems) -> Result<Results, Error> {
        let input = bundle::RunInput::open(path)?;
        let saved = SavedRun::new(&input.path);
        bundle::require_plan(&saved)?;
        let replay = Replay::open(saved.dir(), systems)?;
        let pack = systems.get(&replay.plan.system)?;
        // Later commands read the files that this fingerprint covers.
        pack.environment();
        let original = match run_once(&replay.plan, systems) {
            Err(Error::Aborted(aborted)) if saved.digest().is_none() => aborted.to_string(),
            result => {
                let run = result?.run;
                if let Some(digest) = replay.digest_mismatch(&run)? {
                    replay.require_other_build(&digest)?;
                    return Err(not_repeated(&replay, path));
                }
                format!("digest {}", run.digest)
            }
        };
        let shrunk = Some(saved.shrunk_plan_path()).filter(|plan| plan.exists());
        let shrunk = shrunk.map(|plan| run_once(&load_plan(&plan, systems)?, systems));
        let shrunk = shrunk.transpose()?.map(|checked| checked.run.digest);
        Ok(Results { original, shrunk })
    }
}

impl fmt::Display for Results {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.original)?;
        self.shrunk
            .iter()
            .try_for_each(|digest| write!(f, " (shrunk plan: {digest})"))
    }
}

fn not_repeated(replay: &Replay<'_>, path: &Path) -> Error {
    let build = replay
        .build_mismatch
        .iter()
        .map(|mismatch| format!("\n{mismatch}"));
    let environment = replay
        .environment_mismatch
        .iter()
        .map(|mismatch| format!("\n{mismatch}"));
    Error::Usage(format!(
        "{} does not repeat here. Export it where it was saved, or save a new run with `{}`{}",
        path.display(),
        CommandLine::replay(path).arg("--save"),
        String::from_iter(build.chain(environment))
    ))
}

/// Writes `saved` and `programs` to `out`, which defaults to `<scenario>-<seed>.zip`, and returns
/// that path.
///
/// `replay` receives the path of a draft, and must run it with nothing but its own programs. The
/// archive is written only if that gives the `expected` results.
pub fn export(
    saved: &SavedRun,
    programs: &Programs,
    out: Option<&Path>,
    expected: &Results,
    replay: impl FnOnce(&Path) -> Result<Results, Error>,
) -> Result<PathBuf, Error> {
    let path = bundle::destination(saved, out)?;
    let (draft, _) = bundle::write_draft(saved.dir(), Some(programs)).map_err(Error::io(&path))?;
    let found = replay(&draft)?;
    if found != *expected {
        return Err(Error::NonDeterminism(format!(
            "the archive was not written, because it gives {found} instead of {expected}"
        )));
    }
    bundle::publish(&draft, &path)?;
    Ok(path)
}
