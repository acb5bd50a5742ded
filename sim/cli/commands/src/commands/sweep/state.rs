//! A sweep on the disk: what was asked for, and a line for each run that is done.
//!
//! A record is one write of one line, in a file that only one process writes. Whatever kills the sweep, at most the last line is torn, and a
//! torn line is a run that was not done. Several processes may run one sweep: each hears what the others have done.

use super::{
    budget::{Options, Usage},
    item::{Chosen, Item, expected, items},
    legacy,
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use squall_engine::{Error, build_info, process::hostname};
use squall_report::{Added, Record, Sweep, SweepContext};
use std::{
    collections::BTreeMap,
    fs,
    io::{Read, Seek, SeekFrom, Write},
    ops::Range,
    path::{Path, PathBuf},
};

const FORMAT: u32 = 1;

/// What was asked for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Asked {
    format: u32,
    /// The code that runs: records of two codes are not mixed.
    pub(crate) source_sha256: String,
    /// For a custom harness, the commit that was checked out where it ran.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) commit: Option<String>,
    /// The files, and what was in them.
    pub(crate) files: Vec<(PathBuf, String)>,
    pub(crate) seeds: (u64, u64),
    pub(crate) shard: Option<(u64, u64)>,
    pub(crate) bugs: Vec<String>,
    /// What is known of each file's scenario. Empty in sweeps of release 1657bdb: see [`legacy`].
    #[serde(default)]
    pub(crate) scenarios: Vec<Chosen>,
    /// Why it ended before its end, if that was wanted: what it did not run is not missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ended: Option<String>,
    /// The number of runs that were recorded when it ended. Fewer records mean that some were lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ended_after: Option<usize>,
    /// Absent in the sweeps of release 6ceb66f and earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) options: Option<Options>,
    /// In the result of a merge, the shards that it contains.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) merged: Vec<MergedShard>,
}

/// A shard that went into a merge.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct MergedShard {
    /// `None` for a sweep that was not sharded.
    pub(crate) shard: Option<(u64, u64)>,
    /// Why it stopped early on purpose, if it did.
    pub(crate) ended: Option<String>,
}

fn hash_of(path: &Path) -> Result<String, Error> {
    let bytes = fs::read(path).map_err(Error::io(path))?;
    Ok(Sha256::digest(&bytes)
        .iter()
        .map(|b| format!("{b:02x}"))
        .collect())
}

impl Asked {
    pub(super) fn new(
        files: &[PathBuf],
        seeds: Range<u64>,
        shard: Option<(u64, u64)>,
        bugs: &[String],
    ) -> Result<Asked, Error> {
        if let Some(strange) = files.iter().find(|path| path.to_str().is_none()) {
            return Err(Error::Usage(format!(
                "{}: scenario paths must be UTF-8; rename the file",
                strange.display()
            )));
        }
        let files: Result<Vec<_>, Error> = files
            .iter()
            .map(|path| Ok((path.clone(), hash_of(path)?)))
            .collect();
        Ok(Asked {
            format: FORMAT,
            source_sha256: build_info::current().fingerprint.clone(),
            commit: build_info::current()
                .has_fallback_commit
                .then(|| build_info::current().commit.clone()),
            files: files?,
            seeds: (seeds.start, seeds.end),
            shard,
            bugs: bugs.to_vec(),
            scenarios: vec![],
            ended: None,
            ended_after: None,
            options: None,
            merged: vec![],
        })
    }

    pub(crate) fn save(&self, dir: &Path) -> Result<(), Error> {
        let path = dir.join("sweep.json");
        let text = serde_json::to_string_pretty(self).expect("it has a JSON form");
        // Other processes, on this machine or another, may save the same sweep at the same time.
        let fresh = dir.join(format!(".sweep-{}-{}.json", hostname(), std::process::id()));
        fs::write(&fresh, text)
            .and_then(|()| fs::rename(&fresh, &path))
            .map_err(Error::io(&path))
    }

    /// Returns what reports need in order to print commands that reproduce this sweep's runs.
    pub(crate) fn context(&self) -> SweepContext {
        let mut context = SweepContext::default();
        context.bugs.clone_from(&self.bugs);
        context.first_seed = self.seeds.0;
        context.timeout = self.options.as_ref().map(Options::timeout);
        context.memory_limit = self.options.as_ref().map(|options| options.memory_limit);
        let plan = |one: &Chosen| {
            Some((
                (one.expected.scenario.clone(), one.plan.clone()?),
                one.path.display().to_string(),
            ))
        };
        context.plan_files = self.scenarios.iter().filter_map(plan).collect();
        context
    }

    /// Reads it back.
    pub(crate) fn read(dir: &Path) -> Result<Asked, Error> {
        let path = dir.join("sweep.json");
        if !path.exists() {
            return Err(Error::Usage(format!(
                "{} is not a sweep directory: it has no sweep.json",
                dir.display()
            )));
        }
        let text = fs::read_to_string(&path).map_err(Error::io(&path))?;
        let bad = |e: serde_json::Error| Error::Usage(format!("{}: {e}", path.display()));
        let value: serde_json::Value = serde_json::from_str(&text).map_err(bad)?;
        if value["format"]
            .as_u64()
            .is_some_and(|format| format > u64::from(FORMAT))
        {
            return Err(Error::Usage(format!(
                "{} has a newer format: use a newer version of Squall",
                path.display()
            )));
        }
        serde_json::from_value(value).map_err(bad)
    }

    /// Reads it back; refuses when the code or a file is another one now.
    pub(super) fn load(dir: &Path) -> Result<Asked, Error> {
        let asked = Asked::read(dir)?;
        if asked.source_sha256 != build_info::current().fingerprint {
            let text = format!(
                "{} was started by a different build, so it cannot be resumed: start a new sweep",
                dir.display()
            );
            return Err(Error::Usage(text));
        }
        for (file, hash) in &asked.files {
            if hash_of(file)? != *hash {
                let text = format!(
                    "{} has changed since the sweep began: start a new sweep",
                    file.display()
                );
                return Err(Error::Usage(text));
            }
        }
        Ok(asked)
    }
}

/// What is done, by this process and by others: each writes a file of its own.
pub(super) struct State {
    file: fs::File,
    path: PathBuf,
    /// What others wrote: how much of each file is known.
    others: BTreeMap<PathBuf, u64>,
    pub(super) sweep: Sweep,
    pub(super) rechecked: u64,
    pub(super) usage: Usage,
    /// The number of this process's file of records, from 1.
    pub(super) number: u32,
}

/// The files of records in a directory, in order.
pub(crate) fn record_files(dir: &Path) -> Result<Vec<PathBuf>, Error> {
    let mut all = vec![];
    for entry in fs::read_dir(dir).map_err(Error::io(dir))? {
        let path = entry.map_err(Error::io(dir))?.path();
        let name = path
            .file_name()
            .and_then(|name| name.to_str())
            .unwrap_or_default();
        if name.starts_with("records") && name.ends_with(".jsonl") {
            all.push(path);
        }
    }
    all.sort();
    Ok(all)
}

/// Reads what of a line is a record, to be counted. A write that a kill or a full disk cut short is a run that was not done.
pub(crate) fn record(line: &[u8], path: &Path) -> Result<Option<Record>, Error> {
    match Record::to_count(line) {
        Ok(record) if record.format > squall_report::RECORD_FORMAT => Err(Error::Usage(format!(
            "{} has a newer format: use a newer version of Squall",
            path.display()
        ))),
        Ok(record) => Ok(Some(record)),
        Err(_) => Ok(None),
    }
}

/// What a sweep was to do and has done, by its directory.
pub(crate) fn read_sweep(dir: &Path) -> Result<(Asked, Sweep), Error> {
    let (mut asked, files) = (Asked::read(dir)?, record_files(dir)?);
    let is_legacy = asked.scenarios.is_empty();
    if is_legacy {
        asked.scenarios = legacy::infer_scenarios(&asked.files, asked.seeds, &files)?;
    }
    let mut sweep = Sweep::default();
    for path in files {
        let text = fs::read(&path).map_err(Error::io(&path))?;
        for line in text.split(|b| *b == b'\n').filter(|line| !line.is_empty()) {
            let Some(mut record) = record(line, &path)? else {
                continue;
            };
            legacy::upgrade(&mut record, &asked.scenarios);
            sweep.add(record);
        }
    }
    // Inferred scenarios do not show how the runs were dealt to shards, so every scenario with a record is selected.
    let mut selected = expected(items(
        &asked.scenarios,
        asked.seeds.0..asked.seeds.1,
        asked.shard.filter(|_| !is_legacy),
    ));
    selected.retain(|one| !is_legacy || sweep.runs_of(&one.scenario) > 0);
    (sweep.selected, sweep.context) = (selected, asked.context());
    Ok((asked, sweep))
}

impl State {
    /// Begins a file of records that nobody else writes. What others have written is read.
    pub(super) fn open(dir: &Path) -> Result<State, Error> {
        let name = |n: u32| {
            if n == 1 {
                "records.jsonl".to_string()
            } else {
                format!("records-{n}.jsonl")
            }
        };
        let mut created = (1..).map(|n| {
            let path = dir.join(name(n));
            (
                fs::OpenOptions::new()
                    .create_new(true)
                    .append(true)
                    .open(&path),
                path,
                n,
            )
        });
        let taken = |e: &std::io::Error| e.kind() == std::io::ErrorKind::AlreadyExists;
        let (file, path, number) = created
            .find(|(file, ..)| !file.as_ref().is_err_and(taken))
            .expect("there is always one more number");
        let file = file.map_err(Error::io(&path))?;
        let mut state = State {
            file,
            path,
            others: BTreeMap::new(),
            sweep: Sweep::default(),
            rechecked: 0,
            usage: Usage::default(),
            number,
        };
        state.hear()?;
        Ok(state)
    }

    /// Reads what others have written since.
    pub(super) fn hear(&mut self) -> Result<(), Error> {
        let mut paths = record_files(self.path.parent().unwrap_or(Path::new(".")))?;
        paths.retain(|path| *path != self.path);
        // Oldest first: records.jsonl, records-2.jsonl, and so on.
        paths.sort_by_key(|path| path.as_os_str().len());
        for path in paths {
            let known = self.others.entry(path.clone()).or_default();
            let mut file = fs::File::open(&path).map_err(Error::io(&path))?;
            if file.metadata().map_err(Error::io(&path))?.len() == *known {
                continue;
            }
            let mut more = vec![];
            file.seek(SeekFrom::Start(*known))
                .and_then(|_| file.read_to_end(&mut more))
                .map_err(Error::io(&path))?;
            // A line is there when its end is.
            let whole = more
                .iter()
                .rposition(|b| *b == b'\n')
                .map_or(0, |at| at + 1);
            *known += whole as u64;
            for line in more[..whole]
                .split(|b| *b == b'\n')
                .filter(|line| !line.is_empty())
            {
                match record(line, &path)? {
                    Some(record) => self.count(record),
                    None => eprintln!(
                        "warning: {}: skipped a damaged record; its seed will run again",
                        path.display()
                    ),
                }
            }
        }
        Ok(())
    }

    fn count(&mut self, record: Record) {
        if !self.sweep.has(&record.scenario, &record.seed) {
            self.usage.add(&record);
        }
        let is_rechecked = record.made.as_ref().is_some_and(|made| made.twice);
        let is_new = self.sweep.add(record) == Added::New;
        self.rechecked += u64::from(is_new && is_rechecked);
    }

    pub(super) fn has(&self, item: &Item<'_>) -> bool {
        self.sweep.has(item.scenario(), &item.seed_text())
    }

    pub(super) fn add(&mut self, record: Record) -> Result<(), Error> {
        let mut line = record.to_line();
        line.push('\n');
        if let Err(e) = self.file.write_all(line.as_bytes()) {
            // Whatever of the line was written must not be joined by the next one.
            let _ = self.file.write_all(b"\n");
            return Err(Error::io(&self.path)(e));
        }
        self.count(record);
        Ok(())
    }
}
