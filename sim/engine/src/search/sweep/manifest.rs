//! `sweep.json`, which defines a sweep's build, scenarios, seeds and settings.

use super::{
    error::SweepError,
    report_options::ReportOptions,
    schedule::{ScenarioEntry, ScheduledRun, schedule},
    selection::Selection,
    settings::Settings,
    shard::Shard,
};
use crate::{Error, build_info, guard::known::KnownSources, inputs::Environment};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use squall_input::atomic;
use squall_report::SweepContext;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The manifest's file name.
pub(crate) const MANIFEST_FILE: &str = "sweep.json";

const FORMAT: u32 = 1;

/// The seeds of a sweep. It is stored as an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(u64, u64)", into = "(u64, u64)")]
pub(crate) struct SeedRange {
    pub(crate) first: u64,
    /// The exclusive end.
    pub(crate) end: u64,
}

impl From<(u64, u64)> for SeedRange {
    fn from((first, end): (u64, u64)) -> Self {
        Self { first, end }
    }
}

impl From<SeedRange> for (u64, u64) {
    fn from(SeedRange { first, end }: SeedRange) -> Self {
        (first, end)
    }
}

/// The contents of `sweep.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Manifest {
    format: u32,
    /// A SHA-256 hash that identifies the build of the program. Records from different builds are
    /// never mixed.
    pub(crate) source_sha256: String,
    /// The commit from which the program was built. It is set only if `source_sha256` is a hash of
    /// the executable rather than of the sources.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) commit: Option<String>,
    /// The inputs of the runs besides their plans, such as the hashes of binaries. Records from
    /// different binaries are never mixed.
    #[serde(default, skip_serializing_if = "Environment::is_empty")]
    pub(crate) environment: Environment,
    /// The options with which the system file was selected. They appear in printed commands,
    /// and are never used to start a binary.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) system_options: Vec<(String, String)>,
    /// The lists of known failures that the sweep was given.
    #[serde(default, skip_serializing_if = "KnownSources::is_default")]
    pub(crate) known_failures: KnownSources,
    /// The path and SHA-256 hash of each scenario file.
    pub(crate) files: Vec<(PathBuf, String)>,
    pub(crate) seeds: SeedRange,
    /// True if the user has not fixed the seeds, so that an open obligation gets further ones.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) may_add_seeds: bool,
    pub(crate) shard: Option<Shard>,
    pub(crate) bugs: Vec<String>,
    /// One entry per scenario file. The list is empty in sweeps written by release 1657bdb; see the
    /// `legacy` module.
    #[serde(default)]
    pub(crate) scenarios: Vec<ScenarioEntry>,
    /// A description of the limit that stopped the sweep early, if one did. Runs skipped because of
    /// it do not count as missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ended: Option<String>,
    /// True if that limit was the time budget.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) budget_spent: bool,
    /// The number of records that existed when the sweep stopped early. A merge that finds fewer
    /// knows that records were lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ended_after: Option<usize>,
    /// The reason why `squall test` cannot pass, even if all recorded runs do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) untested: Option<String>,
    /// The reason why the sweep cannot pass, if known failures have hidden all of a scenario.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hidden: Option<String>,
    /// What the selection of the files has left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) omissions: Vec<squall_history::Omission>,
    /// The sweep's settings, or `None` if the manifest was written by release 6ceb66f or earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) options: Option<Settings>,
    /// The reports that the command line requested.
    #[serde(default, skip_serializing_if = "ReportOptions::is_default")]
    pub(crate) reports: ReportOptions,
    /// The shards that were combined, if this manifest describes the result of a merge.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) merged: Vec<MergedShard>,
}

/// One of the shards that a merged sweep was combined from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct MergedShard {
    /// The shard, or `None` for a sweep that was not sharded.
    pub(crate) shard: Option<Shard>,
    /// The limit that stopped the shard early, if one did.
    pub(crate) ended: Option<String>,
}

pub(super) fn hash_file(path: &Path) -> Result<String, Error> {
    let bytes = fs::read(path).map_err(Error::io(path))?;
    Ok(hex::encode(Sha256::digest(bytes)))
}

impl Manifest {
    /// Creates the manifest of a new sweep, without `environment`, `scenarios` and `options`.
    pub(super) fn new(files: &[PathBuf], selection: &Selection) -> Result<Manifest, Error> {
        if let Some(path) = files.iter().find(|path| path.to_str().is_none()) {
            return Err(SweepError::NonUtf8Path(path.clone()).into());
        }
        let hashed = files
            .iter()
            .map(|path| Ok((path.clone(), hash_file(path)?)));
        let build = build_info::current();
        Ok(Manifest {
            format: FORMAT,
            source_sha256: build.fingerprint.clone(),
            commit: build.has_fallback_commit.then(|| build.commit.clone()),
            environment: Environment::new(),
            system_options: squall_report::system_options()
                .iter()
                .map(|(name, path)| (name.to_string(), path.display().to_string()))
                .collect(),
            known_failures: KnownSources::default(),
            files: hashed.collect::<Result<_, Error>>()?,
            seeds: SeedRange {
                first: selection.seeds.start,
                end: selection.seeds.end,
            },
            may_add_seeds: false,
            shard: selection.shard,
            bugs: selection.bugs.clone(),
            scenarios: vec![],
            ended: None,
            budget_spent: false,
            ended_after: None,
            untested: None,
            hidden: None,
            omissions: vec![],
            options: None,
            reports: ReportOptions::default(),
            merged: vec![],
        })
    }

    /// Reads the manifest of the sweep in `dir`.
    pub(crate) fn read(dir: &Path) -> Result<Manifest, Error> {
        let path = dir.join(MANIFEST_FILE);
        if !path.exists() {
            return Err(SweepError::NotASweep(dir.to_path_buf()).into());
        }
        let text = fs::read_to_string(&path).map_err(Error::io(&path))?;
        let invalid = |error| Error::invalid_file(&path, error);
        let value: serde_json::Value = serde_json::from_str(&text).map_err(invalid)?;
        if value["format"].as_u64() > Some(FORMAT.into()) {
            return Err(Error::NewerFormat { path });
        }
        serde_json::from_value(value).map_err(invalid)
    }

    /// Stores the reason why the finished sweep in `dir` cannot pass, for merges and nightly runs.
    pub(crate) fn mark_untested(dir: &Path, reason: &str) -> Result<(), Error> {
        let mut manifest = Manifest::read(dir)?;
        manifest.untested = Some(reason.to_string());
        manifest.save(dir)
    }

    /// Reads the manifest of the sweep in `dir`. Fails if the build or a scenario file has changed
    /// since the sweep was started.
    pub(super) fn read_for_resume(dir: &Path) -> Result<Manifest, Error> {
        let mut manifest = Manifest::read(dir)?;
        // The sweep may have been started in another directory of the project.
        let files = manifest.files.iter_mut().map(|(path, _)| path);
        for path in files.chain(&mut manifest.known_failures.files) {
            *path = crate::project::relocate(path);
        }
        if manifest.source_sha256 != build_info::current().fingerprint {
            return Err(SweepError::DifferentBuild(dir.to_path_buf()).into());
        }
        for (file, hash) in &manifest.files {
            if hash_file(file)? != *hash {
                return Err(SweepError::ScenarioChanged(file.clone()).into());
            }
        }
        Ok(manifest)
    }

    /// Removes the entries of the environment that differ in `other`, because they no longer apply
    /// to all runs once records from `other` are added.
    pub(crate) fn retain_common_environment(&mut self, other: &Environment) {
        self.environment
            .retain(|key, value| other.get(key) == Some(value));
    }

    /// Atomically writes the manifest into `dir`.
    pub(crate) fn save(&self, dir: &Path) -> Result<(), Error> {
        let path = dir.join(MANIFEST_FILE);
        let text = serde_json::to_string_pretty(self).expect("a manifest serializes to JSON");
        atomic::write(&path, text).map_err(Error::io(&path))
    }

    /// Returns whether other shards have some of the sweep's runs.
    pub(super) fn is_shard(&self) -> bool {
        self.shard.is_some_and(|shard| shard.count() > 1)
    }

    /// Stores whether the sweep has the obligations of `--strict`.
    pub(crate) fn set_strict(&mut self, is_strict: bool) {
        if let Some(options) = &mut self.options {
            options.strict = is_strict;
        }
    }

    /// Returns the present hashes of the scenarios and of the system file, which each run reads again.
    pub(super) fn hash_sources(&self) -> Vec<Option<String>> {
        let options = squall_report::system_options().iter();
        let systems = options.filter(|(name, _)| *name == "--system");
        let scenarios = self.files.iter().map(|(path, _)| path);
        let all = scenarios.chain(systems.map(|(_, path)| path));
        all.map(|path| hash_file(path).ok()).collect()
    }

    /// Returns the runs of `shard`, or of the whole sweep, in order.
    pub(crate) fn runs(&self, shard: Option<Shard>) -> impl Iterator<Item = ScheduledRun<'_>> {
        schedule(&self.scenarios, self.seeds.first..self.seeds.end, shard)
    }

    /// Returns the data that reports need to print commands that reproduce this sweep's runs.
    pub(crate) fn context(&self) -> SweepContext {
        let limits = self.options.as_ref().map(Settings::limits);
        let plan_file = |entry: &ScenarioEntry| {
            let key = (entry.expected.scenario.clone(), entry.plan.clone()?);
            Some((key, entry.path.display().to_string()))
        };
        let mut context = SweepContext::default();
        context.bugs.clone_from(&self.bugs);
        context.environment.clone_from(&self.environment);
        context.system_options.clone_from(&self.system_options);
        context.omissions.clone_from(&self.omissions);
        context.is_shard = self.is_shard();
        context.strict = self.options.as_ref().is_some_and(|options| options.strict);
        context.first_seed = self.seeds.first;
        context.timeout = limits.and_then(|limits| limits.wall_time);
        context.memory_limit = limits.and_then(|limits| limits.memory);
        context.plan_files = self.scenarios.iter().filter_map(plan_file).collect();
        let swarm =
            |entry: &ScenarioEntry| Some((entry.expected.scenario.clone(), entry.swarm.clone()?));
        let fixed = self
            .scenarios
            .iter()
            .filter(|entry| entry.feedback == Some(false));
        context.without_feedback = fixed.map(|entry| entry.expected.scenario.clone()).collect();
        context.swarms = self.scenarios.iter().filter_map(swarm).collect();
        let points = |entry: &ScenarioEntry| {
            Some((
                entry.expected.scenario.clone(),
                entry.measurements.as_ref()?.crash_points()?,
            ))
        };
        context.crash_points = self.scenarios.iter().filter_map(points).collect();
        let requests = |entry: &ScenarioEntry| {
            let account = entry.measurements.as_ref()?.request_account()?;
            Some((entry.expected.scenario.clone(), account.clone()))
        };
        context.set_requests(self.scenarios.iter().filter_map(requests).collect());
        context
    }
}
