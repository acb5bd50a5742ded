//! A sweep on the disk: what was asked for, and a line for each run that is done.
//!
//! A record is one write of one line, in a file that only one process writes. Whatever kills the sweep, at most the last line is torn, and a
//! torn line is a run that was not done. Several processes may run one sweep: each hears what the others have done.

use super::{
    item::{Chosen, Item, expected, items},
    legacy,
};
use crate::{artifacts::code, failure::Failure};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use squall_report::{Record, Sweep};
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
    /// Of a program that is not squall itself, what was checked out where it ran: two machines may build two binaries of one commit.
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
}

fn hash_of(path: &Path) -> Result<String, Failure> {
    let bytes = fs::read(path).map_err(Failure::io(path))?;
    Ok(Sha256::digest(&bytes).iter().map(|b| format!("{b:02x}")).collect())
}

impl Asked {
    pub(super) fn new(files: &[PathBuf], seeds: Range<u64>, shard: Option<(u64, u64)>, bugs: &[String]) -> Result<Asked, Failure> {
        if let Some(strange) = files.iter().find(|path| path.to_str().is_none()) {
            return Err(Failure::Usage(format!("{}: a name that is not UTF-8", strange.display())));
        }
        let files: Result<Vec<_>, Failure> = files.iter().map(|path| Ok((path.clone(), hash_of(path)?))).collect();
        Ok(Asked {
            format: FORMAT,
            source_sha256: code().source.clone(),
            commit: code().is_committed.then(|| code().commit.clone()),
            files: files?,
            seeds: (seeds.start, seeds.end),
            shard,
            bugs: bugs.to_vec(),
            scenarios: vec![],
            ended: None,
        })
    }

    pub(crate) fn save(&self, dir: &Path) -> Result<(), Failure> {
        let path = dir.join("sweep.json");
        let text = serde_json::to_string_pretty(self).expect("it has a JSON form");
        let fresh = dir.join(".sweep.json");
        fs::write(&fresh, text).and_then(|()| fs::rename(&fresh, &path)).map_err(Failure::io(&path))
    }

    /// The same, of all parts together.
    pub(crate) fn of_all_parts(&self) -> Asked {
        Asked { shard: None, ..self.clone() }
    }

    /// Reads it back.
    pub(crate) fn read(dir: &Path) -> Result<Asked, Failure> {
        let path = dir.join("sweep.json");
        if !path.exists() {
            return Err(Failure::Usage(format!("{} is no directory of a sweep: there is no sweep.json in it", dir.display())));
        }
        let text = fs::read_to_string(&path).map_err(Failure::io(&path))?;
        let bad = |e: serde_json::Error| Failure::Usage(format!("{}: {e}", path.display()));
        let value: serde_json::Value = serde_json::from_str(&text).map_err(bad)?;
        if value["format"].as_u64().is_some_and(|format| format > u64::from(FORMAT)) {
            return Err(Failure::Usage(format!("{} is of a newer squall: use that one", path.display())));
        }
        serde_json::from_value(value).map_err(bad)
    }

    /// Reads it back; refuses when the code or a file is another one now.
    pub(super) fn load(dir: &Path) -> Result<Asked, Failure> {
        let asked = Asked::read(dir)?;
        if asked.source_sha256 != code().source {
            let text = format!("{} was begun by other code: its records and new ones cannot be mixed. Begin a new sweep", dir.display());
            return Err(Failure::Usage(text));
        }
        for (file, hash) in &asked.files {
            if hash_of(file)? != *hash {
                let text = format!("{} has changed since the sweep began: begin a new one", file.display());
                return Err(Failure::Usage(text));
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
}

/// The files of records in a directory, in order.
pub(crate) fn record_files(dir: &Path) -> Result<Vec<PathBuf>, Failure> {
    let mut all = vec![];
    for entry in fs::read_dir(dir).map_err(Failure::io(dir))? {
        let path = entry.map_err(Failure::io(dir))?.path();
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        if name.starts_with("records") && name.ends_with(".jsonl") {
            all.push(path);
        }
    }
    all.sort();
    Ok(all)
}

/// Reads what of a line is a record, to be counted. A write that a kill or a full disk cut short is a run that was not done.
pub(crate) fn record(line: &[u8], path: &Path) -> Result<Option<Record>, Failure> {
    match Record::to_count(line) {
        Ok(record) if record.format > squall_report::RECORD_FORMAT => {
            Err(Failure::Usage(format!("{} is of a newer squall: use that one", path.display())))
        }
        Ok(record) => Ok(Some(record)),
        Err(_) => Ok(None),
    }
}

/// What a sweep was to do and has done, by its directory.
pub(crate) fn read_sweep(dir: &Path) -> Result<(Asked, Sweep), Failure> {
    let (mut asked, files) = (Asked::read(dir)?, record_files(dir)?);
    let is_legacy = asked.scenarios.is_empty();
    if is_legacy {
        asked.scenarios = legacy::infer_scenarios(&asked.files, asked.seeds, &files)?;
    }
    let mut sweep = Sweep::default();
    for path in files {
        let text = fs::read(&path).map_err(Failure::io(&path))?;
        for line in text.split(|b| *b == b'\n').filter(|line| !line.is_empty()) {
            let Some(mut record) = record(line, &path)? else { continue };
            legacy::upgrade(&mut record, &asked.scenarios);
            sweep.add(record);
        }
    }
    // Inferred scenarios do not show how the runs were dealt to shards, so every scenario with a record is selected.
    let mut selected = expected(&items(&asked.scenarios, asked.seeds.0..asked.seeds.1, asked.shard.filter(|_| !is_legacy)));
    selected.retain(|one| !is_legacy || sweep.runs_of(&one.scenario) > 0);
    sweep.selected = selected;
    Ok((asked, sweep))
}

impl State {
    /// Begins a file of records that nobody else writes. What others have written is read.
    pub(super) fn open(dir: &Path) -> Result<State, Failure> {
        let name = |n: u32| if n == 1 { "records.jsonl".to_string() } else { format!("records-{n}.jsonl") };
        let mut created = (1..).map(|n| {
            let path = dir.join(name(n));
            (fs::OpenOptions::new().create_new(true).append(true).open(&path), path)
        });
        let taken = |e: &std::io::Error| e.kind() == std::io::ErrorKind::AlreadyExists;
        let (file, path) = created.find(|(file, _)| !file.as_ref().is_err_and(taken)).expect("there is always one more number");
        let file = file.map_err(Failure::io(&path))?;
        let mut state = State { file, path, others: BTreeMap::new(), sweep: Sweep::default(), rechecked: 0 };
        state.hear()?;
        Ok(state)
    }

    /// Reads what others have written since.
    pub(super) fn hear(&mut self) -> Result<(), Failure> {
        let dir = self.path.parent().unwrap_or(Path::new("."));
        for path in record_files(dir)?.into_iter().filter(|path| *path != self.path) {
            let known = self.others.entry(path.clone()).or_default();
            let mut file = fs::File::open(&path).map_err(Failure::io(&path))?;
            if file.metadata().map_err(Failure::io(&path))?.len() == *known {
                continue;
            }
            let mut more = vec![];
            file.seek(SeekFrom::Start(*known)).and_then(|_| file.read_to_end(&mut more)).map_err(Failure::io(&path))?;
            // A line is there when its end is.
            let whole = more.iter().rposition(|b| *b == b'\n').map_or(0, |at| at + 1);
            *known += whole as u64;
            for line in more[..whole].split(|b| *b == b'\n').filter(|line| !line.is_empty()) {
                match record(line, &path)? {
                    Some(record) => _ = self.sweep.add(record),
                    None => eprintln!("warning: {}: a line is no record, its run is made again", path.display()),
                }
            }
        }
        Ok(())
    }

    /// Whether others have written something before.
    pub(super) fn is_joined(&self) -> bool {
        !self.others.is_empty()
    }

    pub(super) fn has(&self, item: &Item<'_>) -> bool {
        self.sweep.has(item.scenario(), &item.seed_text())
    }

    pub(super) fn add(&mut self, record: Record) -> Result<(), Failure> {
        let mut line = record.to_line();
        line.push('\n');
        if let Err(e) = self.file.write_all(line.as_bytes()) {
            // Whatever of the line was written must not be joined by the next one.
            let _ = self.file.write_all(b"\n");
            return Err(Failure::io(&self.path)(e));
        }
        self.sweep.add(record);
        Ok(())
    }
}
