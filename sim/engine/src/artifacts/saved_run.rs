//! The files of a saved run.

use crate::{
    EnvironmentMismatch, Error, Systems, build_info, history,
    inputs::{Environment, Host, Record, Scope},
    scenario,
};
use serde::Deserialize;
use serde_json::Value;
use squall_history::History;
use squall_report::CommandLine;
use squall_run::Pack;
use squall_scenario::Plan;
use std::{
    fmt, fs,
    path::{Path, PathBuf},
};

/// The format version in `run.json`.
pub(super) const FORMAT: u64 = 1;

/// The directory of a saved run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedRun {
    dir: PathBuf,
}

/// The history digest that is stored with a saved run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedDigest {
    /// The digest of the saved history.
    pub digest: String,
    /// The number of history entries that the digest covers, if the run was stopped early.
    pub stopped_after: Option<usize>,
}

/// The differences between the build that saved a run and the running one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BuildMismatch {
    /// True if the sources differ.
    pub sources: bool,
    /// True if `Cargo.lock` differs.
    pub dependencies: bool,
    /// The commit of the build that saved the run.
    pub commit: String,
}

impl SavedRun {
    /// Creates a handle to the run saved in `dir`, without reading any file.
    pub fn new(dir: impl Into<PathBuf>) -> SavedRun {
        SavedRun { dir: dir.into() }
    }

    /// Returns the run's directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the path of `plan.yaml`.
    pub fn plan_path(&self) -> PathBuf {
        self.dir.join("plan.yaml")
    }

    /// Returns the path of `report.html`.
    pub fn report_path(&self) -> PathBuf {
        self.dir.join("report.html")
    }

    /// Returns the path of `history.jsonl`.
    pub fn history_path(&self) -> PathBuf {
        self.dir.join("history.jsonl")
    }

    /// Returns the path of `plan.min.yaml`, which exists once the run has been shrunk.
    pub fn shrunk_plan_path(&self) -> PathBuf {
        self.dir.join("plan.min.yaml")
    }

    /// Returns the saved run of the shrunk plan, which exists once this run has been shrunk.
    pub fn shrunk_run(&self) -> SavedRun {
        SavedRun::new(self.dir.join("small"))
    }

    /// Returns the saved run of which `file` is the original or the shrunk plan.
    pub(crate) fn of_plan(file: &Path) -> Option<SavedRun> {
        let saved = SavedRun::new(file.parent()?);
        let is_plan = file == saved.plan_path() || file == saved.shrunk_plan_path();
        (is_plan && saved.provenance_path().exists()).then_some(saved)
    }

    /// Returns the path of `regression.yaml`, which exists once `keep` has saved the run.
    pub(crate) fn regression_path(&self) -> PathBuf {
        self.dir.join("regression.yaml")
    }

    /// Returns the path of `story.txt`, which lists the events that led to a violation.
    pub fn story_path(&self) -> PathBuf {
        self.dir.join("story.txt")
    }

    /// Returns the path of `failure.json`, which holds a [`squall_report::FailureSummary`].
    pub fn summary_path(&self) -> PathBuf {
        self.dir.join("failure.json")
    }

    /// Returns the path of `calls.log.gz`, which exists if the nodes are unmodified binaries.
    pub fn calls_path(&self) -> PathBuf {
        self.dir.join("calls.log.gz")
    }

    /// Returns the path of `run.json`, which identifies the build and holds the digest.
    pub(crate) fn provenance_path(&self) -> PathBuf {
        self.dir.join("run.json")
    }

    /// Returns the command that replays the run.
    pub fn replay_command(&self) -> CommandLine {
        CommandLine::replay(&self.dir)
    }

    /// Reads the plan.
    pub fn load_plan(&self, systems: &Systems) -> Result<Plan, Error> {
        scenario::load_plan(&self.plan_path(), systems)
    }

    /// Reads the history, decoding its operations with `pack`.
    pub fn load_history(&self, pack: &dyn Pack) -> Result<History, Error> {
        history::read(&self.history_path(), pack)
    }

    /// Returns the run's digest, or `None` if `run.json` is missing or unreadable.
    pub fn digest(&self) -> Option<SavedDigest> {
        let text = fs::read_to_string(self.provenance_path()).ok()?;
        let run: Value = serde_json::from_str(&text).ok()?;
        Some(SavedDigest {
            digest: run["digest"].as_str()?.to_string(),
            stopped_after: match run["stopped"].as_bool() {
                Some(true) => Some(run["entries"].as_u64()? as usize),
                _ => None,
            },
        })
    }

    /// Compares the environment of the saved run with the current [`Pack::environment`], and the
    /// files that its programs observed with the current ones. Returns `None` if they match, or if
    /// `run.json` is missing or unreadable.
    pub fn environment_mismatch(&self, pack: &dyn Pack) -> Option<EnvironmentMismatch> {
        self.mismatch(pack, Scope::Notable)
    }

    /// Like [`SavedRun::environment_mismatch`], for the inputs in `scope`.
    pub(crate) fn mismatch(&self, pack: &dyn Pack, scope: Scope) -> Option<EnvironmentMismatch> {
        let text = fs::read_to_string(self.provenance_path()).ok()?;
        let run: Value = serde_json::from_str(&text).ok()?;
        let read = |key: &str| -> Environment {
            serde_json::from_value(run[key].clone()).unwrap_or_default()
        };
        let observed = match Record::deserialize(&run["inputs"]) {
            Ok(record) => Host::of(pack).changes(&record, scope),
            Err(_) => Host::of_hashes(pack).changes(&Record::of_loaded(read("loaded")), scope),
        };
        EnvironmentMismatch::of(read("environment"), pack.environment(), observed)
    }

    /// Compares the build that saved the run with the running build. Returns `None` if the builds
    /// match or there is no `run.json`.
    pub fn build_mismatch(&self) -> Result<Option<BuildMismatch>, Error> {
        let path = self.provenance_path();
        let Ok(text) = fs::read_to_string(&path) else {
            return Ok(None);
        };
        let run: Value = serde_json::from_str(&text).map_err(|e| Error::invalid_file(&path, e))?;
        if run["format"].as_u64().is_some_and(|format| format > FORMAT) {
            return Err(Error::NewerFormat { path });
        }
        let differs = |key: &str, current: &str| run[key].as_str().is_some_and(|v| v != current);
        let mismatch = BuildMismatch {
            sources: differs("source_sha256", &build_info::current().fingerprint),
            dependencies: differs("lock_sha256", build_info::LOCK_HASH),
            commit: run["commit"].as_str().unwrap_or("unknown").to_string(),
        };
        Ok((mismatch.sources || mismatch.dependencies).then_some(mismatch))
    }
}

impl fmt::Display for BuildMismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = match (self.sources, self.dependencies) {
            (true, true) => "sources and dependencies (Cargo.lock)",
            (true, false) => "sources",
            (false, _) => "dependencies (Cargo.lock)",
        };
        write!(
            f,
            "this run was saved by a different build ({parts} differ), so its replay may behave \
             differently. The run was saved at commit {}, and this build is from commit {}",
            self.commit,
            build_info::current().commit
        )
    }
}

/// Compares the current environment with that of the saved run to which the plan `file` belongs.
/// Returns `None` if they match, or if `file` is not the original or shrunk plan of a saved run.
pub fn environment_mismatch(file: &Path, systems: &Systems) -> Option<EnvironmentMismatch> {
    let original = SavedRun::new(file.parent()?);
    let saved = if file == original.shrunk_plan_path() {
        original.shrunk_run()
    } else {
        Some(original).filter(|original| file == original.plan_path())?
    };
    let plan = scenario::load_plan(file, systems).ok()?;
    saved.environment_mismatch(&*systems.get(&plan.system).ok()?)
}

/// Returns the `plan.yaml` in `path` if that is a directory, and otherwise `path` itself.
pub fn plan_path(path: &Path) -> PathBuf {
    if path.is_dir() {
        SavedRun::new(path).plan_path()
    } else {
        path.to_path_buf()
    }
}

/// Returns the plan file for `path`. For a saved run's directory, that is the shrunk
/// `plan.min.yaml` if it exists, and otherwise `plan.yaml`. Any other path is returned unchanged.
/// Fails if the directory has neither file.
pub fn smallest_plan_path(path: &Path) -> Result<PathBuf, Error> {
    if !path.is_dir() {
        return Ok(path.to_path_buf());
    }
    let saved = SavedRun::new(path);
    [saved.shrunk_plan_path(), saved.plan_path()]
        .into_iter()
        .find(|plan| plan.exists())
        .ok_or(Error::NotASavedRun { path: saved.dir })
}
