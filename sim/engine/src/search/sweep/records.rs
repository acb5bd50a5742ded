//! Reads and appends a sweep's records, one JSON line per finished run.
//!
//! Each process appends to its own file, with one write per record. If the process is killed, at
//! most the last line is incomplete, and that run counts as not done. Several processes can share
//! a sweep, because each also reads the files of the others.

mod amendments;

use super::{
    event::{OnEvent, SweepEvent},
    launcher::remove_saved,
    manifest::Manifest,
    schedule::{ScheduledRun, expectations},
    stored,
    usage::Usage,
};
use crate::{
    Error, guard::known::KnownSources, inputs::InputLog, project::relocate,
    search::feedback::Feedback, violation::save_target,
};
use amendments::{Amendment, Amendments};
use squall_collections::DynSort;
use squall_report::{AddResult, KnownFailures, RECORD_FORMAT, RunResult, RunStatus, Sweep};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{ErrorKind, Read, Seek, SeekFrom, Write},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

/// Returns the record files of the sweep in `dir`, sorted by name.
pub(crate) fn record_files(dir: &Path) -> Result<Vec<PathBuf>, Error> {
    let mut files = vec![];
    for entry in fs::read_dir(dir).map_err(Error::io(dir))? {
        let entry = entry.map_err(Error::io(dir))?;
        let is_records = |name: &str| name.starts_with("records") && name.ends_with(".jsonl");
        if entry.file_name().to_str().is_some_and(is_records) {
            files.push(entry.path());
        }
    }
    files.dyn_sort();
    Ok(files)
}

/// Parses the fields of a record that a sweep's totals need. Returns `None` for a damaged line,
/// such as one that a kill or a full disk cut short.
pub(crate) fn parse_record(line: &[u8], path: &Path) -> Result<Option<RunResult>, Error> {
    match RunResult::from_line(line) {
        Ok(record) if record.format > RECORD_FORMAT => Err(Error::NewerFormat {
            path: path.to_path_buf(),
        }),
        record => Ok(record.ok()),
    }
}

fn lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split(|b| *b == b'\n').filter(|line| !line.is_empty())
}

/// The contents of a sweep's directory.
pub(crate) struct StoredSweep {
    pub(crate) manifest: Manifest,
    pub(crate) sweep: Sweep,
    /// True if the scenarios had to be inferred from the records.
    pub(crate) is_inferred: bool,
}

/// Reads the manifest and all records of the sweep in `dir`. The marks in `histories` are added to
/// its known failures.
pub(crate) fn read_sweep(dir: &Path, histories: Vec<PathBuf>) -> Result<StoredSweep, Error> {
    read_sweep_with(dir, &KnownSources::default(), histories)
}

/// Like [`read_sweep`], with the known failures of `sources` unless those are the default.
pub(crate) fn read_sweep_with(
    dir: &Path,
    sources: &KnownSources,
    histories: Vec<PathBuf>,
) -> Result<StoredSweep, Error> {
    let mut manifest = Manifest::read(dir)?;
    let files = record_files(dir)?;
    let is_legacy = manifest.scenarios.is_empty();
    if is_legacy {
        manifest.scenarios = stored::infer_scenarios(&manifest.files, manifest.seeds, &files)?;
    }
    let sources = sources.or_recorded(&manifest.known_failures);
    let mut sweep = Sweep::with_known_failures(sources.load(histories)?);
    for path in files {
        for line in lines(&fs::read(&path).map_err(Error::io(&path))?) {
            if let Some(mut record) = parse_record(line, &path)? {
                stored::upgrade(&mut record, line, &manifest.scenarios);
                sweep.add_result(record);
            }
        }
    }
    // Inferred scenarios do not show how runs were assigned to shards, so every scenario that has
    // a record is selected.
    let mut selected = expectations(manifest.runs(manifest.shard.filter(|_| !is_legacy)));
    selected.retain(|entry| !is_legacy || sweep.runs_of(&entry.scenario) > 0);
    sweep.selected = selected;
    sweep.context = manifest.context();
    Ok(StoredSweep {
        manifest,
        sweep,
        is_inferred: is_legacy,
    })
}

/// The progress in reading a record file that another process writes.
#[derive(Default)]
struct ReadPosition {
    inode: u64,
    /// The number of bytes read so far.
    offset: u64,
}

/// The record log of a sweep: the file that this process appends to, and the totals of the records
/// from all processes.
pub(crate) struct RecordLog {
    file: File,
    path: PathBuf,

    read_offsets: BTreeMap<PathBuf, ReadPosition>,
    /// The causes that the files still lack.
    amendments: Amendments,
    pub(crate) sweep: Sweep,
    pub(super) usage: Usage,
    /// The state of each scenario's search, if feedback chooses its seeds.
    pub(super) feedback: BTreeMap<String, Feedback>,
    /// The sequence number of this process's record file, counted from 1.
    pub(super) file_number: u32,
    /// True while the records of earlier processes are read. Their crashed runs are repeated.
    is_opening: bool,
    /// Those runs. Each one counts again at the end, unless it has a result by then.
    crashed: Vec<RunResult>,
    /// The runs of earlier processes that have a violation, even a known one.
    pub(super) earlier_failures: Vec<RunResult>,
}

impl RecordLog {
    /// Creates a new record file in `dir`, and reads the existing ones.
    pub(super) fn open(
        dir: &Path,
        known: KnownFailures,
        feedback: BTreeMap<String, Feedback>,
        on_event: OnEvent<'_>,
    ) -> Result<RecordLog, Error> {
        let mut file_number = 1;
        let (file, path) = loop {
            let path = dir.join(match file_number {
                1 => "records.jsonl".to_string(),
                n => format!("records-{n}.jsonl"),
            });
            match File::options().create_new(true).append(true).open(&path) {
                Err(e) if e.kind() == ErrorKind::AlreadyExists => file_number += 1,
                created => break (created.map_err(Error::io(&path))?, path),
            }
        };
        // On a file system without locks, no other process can get one either.
        _ = file.lock();
        let mut log = RecordLog {
            file,
            path,
            read_offsets: BTreeMap::new(),
            amendments: Amendments::new(),
            sweep: Sweep::with_known_failures(known),
            usage: Usage::default(),
            feedback,
            file_number,
            is_opening: true,
            crashed: Vec::new(),
            earlier_failures: Vec::new(),
        };
        log.refresh(on_event)?;
        log.is_opening = false;
        Ok(log)
    }

    /// Returns a new log for the inputs of this process's runs.
    pub(super) fn input_log(&self, dir: &Path) -> InputLog {
        InputLog::new(dir, self.file_number, Default::default())
    }

    /// Reads the records that other processes have appended since the last call.
    pub(super) fn refresh(&mut self, on_event: OnEvent<'_>) -> Result<(), Error> {
        let mut paths = record_files(self.path.parent().unwrap_or(Path::new(".")))?;
        paths.retain(|path| *path != self.path);
        // Oldest first: records.jsonl, records-2.jsonl, and so on.
        paths.dyn_sort_by_key(|path| path.as_os_str().len());
        for path in paths {
            let ReadPosition { inode, offset } = self.read_offsets.entry(path.clone()).or_default();
            let mut file = File::open(&path).map_err(Error::io(&path))?;
            let metadata = file.metadata().map_err(Error::io(&path))?;
            if std::mem::replace(inode, metadata.ino()) != *inode {
                *offset = 0;
            }
            if metadata.len() == *offset {
                continue;
            }
            let mut appended = vec![];
            file.seek(SeekFrom::Start(*offset))
                .and_then(|_| file.read_to_end(&mut appended))
                .map_err(Error::io(&path))?;
            // A line without its newline may still be being written.
            let last_newline = appended.iter().rposition(|b| *b == b'\n');
            appended.truncate(last_newline.map_or(0, |index| index + 1));
            *offset += appended.len() as u64;
            for line in lines(&appended) {
                match parse_record(line, &path)? {
                    Some(mut record) => {
                        let relocate = |dir: String| relocate(dir.as_ref()).display().to_string();
                        record.kept = record.kept.map(relocate);
                        // The host may have ended that run, for example for lack of space.
                        if record.verdict == RunStatus::Crashed && self.is_opening {
                            self.crashed.push(record);
                            continue;
                        }
                        if self.is_opening
                            && record.filed_violation().is_some()
                            && !self.sweep.has(&record.scenario, &record.seed)
                        {
                            self.earlier_failures.push(record.clone());
                        }
                        self.note_usage(&record);
                        count(&mut self.sweep, record)
                    }
                    None => on_event(SweepEvent::DamagedRecord(&path)),
                }
            }
        }
        Ok(())
    }

    /// Counts the crashed runs of earlier processes that have not been repeated.
    pub(crate) fn restore_crashed(&mut self) {
        for record in std::mem::take(&mut self.crashed) {
            count(&mut self.sweep, record);
        }
    }

    /// Returns whether any process has recorded the seed of `run`.
    pub(super) fn has_record(
        &mut self,
        run: &RunResult,
        on_event: OnEvent<'_>,
    ) -> Result<bool, Error> {
        self.refresh(on_event)?;
        Ok(self.sweep.has(&run.scenario, &run.seed))
    }

    /// Stores a finished run. If it fails the sweep, this announces it and returns true.
    pub(crate) fn report(
        &mut self,
        mut record: RunResult,
        on_event: OnEvent<'_>,
    ) -> Result<bool, Error> {
        // A frequent known failure would otherwise fill the disk.
        if record.kept.is_some() && !record.is_masked() && self.sweep.repeats_known(&record) {
            remove_saved(&mut record);
        }
        let Some(failure) = self.append(record)? else {
            return Ok(false);
        };
        let bug = failure.bug();
        let id = bug.is_of_request().then(|| bug.id());
        let name = id.as_deref().or(failure.fingerprint.as_deref());
        on_event(SweepEvent::RunFailed(failure));
        on_event(SweepEvent::FailureNamed(failure, name.unwrap_or("-")));
        Ok(true)
    }

    /// Appends a record to this process's file. Returns it if it fails the sweep.
    fn append(&mut self, mut record: RunResult) -> Result<Option<&RunResult>, Error> {
        self.sweep.omit_repeated_assertions(&mut record);
        let line = record.to_line() + "\n";
        if let Err(error) = self.file.write_all(line.as_bytes()) {
            // End any partial line, so that the next record starts on a new one.
            _ = self.file.write_all(b"\n");
            return Err(Error::io(&self.path)(error));
        }
        self.note_usage(&record);
        add_new_result(&mut self.sweep, record)
    }

    /// Adopts the cause and the saved run of a recorded failure, whose first finding has been `tested`.
    pub(super) fn add_cause(&mut self, tested: &RunResult) {
        if let Some(amendment) = Amendment::of(tested) {
            self.sweep.amend(&tested.scenario, &tested.seed, &|result| {
                amendment.apply(result)
            });
            let run = (tested.scenario.clone(), tested.seed.clone());
            self.amendments.entry(run).or_default().push(amendment);
        }
    }

    /// Writes those causes to the record files.
    pub(super) fn store_causes(&mut self) -> Result<(), Error> {
        let all = std::mem::take(&mut self.amendments);
        if all.is_empty() {
            return Ok(());
        }
        if let Some(copy) = amendments::rewrite(&self.path, &all).map_err(Error::io(&self.path))? {
            self.file = copy;
        }
        for path in self.read_offsets.keys() {
            if let Some(_lock) = amendments::lock_finished(path).map_err(Error::io(path))? {
                amendments::rewrite(path, &all).map_err(Error::io(path))?;
            }
        }
        Ok(())
    }

    /// Returns whether the search of `run` has all results on which the choice of its seed depends.
    pub(super) fn can_choose(&self, run: &ScheduledRun<'_>) -> bool {
        let feedback = run.candidates().and(self.feedback.get(run.scenario()));
        feedback.is_none_or(Feedback::can_choose)
    }

    /// Returns the seed with which to start `run`, or 0 if it needs none.
    pub(super) fn seed_for(&mut self, run: &ScheduledRun<'_>) -> u64 {
        match (run.seed, self.feedback.get_mut(run.scenario())) {
            (Some(number), Some(feedback)) if !run.is_extra => feedback.choose(number),
            (seed, _) => seed.unwrap_or(0),
        }
    }

    fn note_usage(&mut self, record: &RunResult) {
        if !self.sweep.has(&record.scenario, &record.seed) {
            self.usage.add(record);
            if let Some(feedback) = self.feedback.get_mut(&record.scenario) {
                feedback.learn(record);
            }
        }
    }
}

fn count(sweep: &mut Sweep, record: RunResult) {
    let is_rechecked = record.made.as_ref().is_some_and(|made| made.twice);
    let is_new = sweep.add_result(record) == AddResult::New;
    sweep.rechecked += u64::from(is_new && is_rechecked);
}

/// Adds a run of this process to `sweep`. If it fails the sweep, this notes its new violation in its
/// saved run, and returns it.
pub(crate) fn add_new_result(
    sweep: &mut Sweep,
    record: RunResult,
) -> Result<Option<&RunResult>, Error> {
    let scenario = record.scenario.clone();
    let seed = record.seed.clone();
    let original = record.fingerprint.clone();
    count(sweep, record);
    let failure = sweep.failed_result(&scenario, &seed);
    if let Some(failure) = failure {
        save_target(
            failure,
            failure.fingerprint != original,
            sweep.known_failures(),
        )?;
    }
    Ok(failure)
}

/// Returns true if the run can be skipped: either `sweep` already has its record, or its scenario
/// is expected to fail and has already done so.
pub(crate) fn is_done(sweep: &Sweep, run: &ScheduledRun<'_>) -> bool {
    if let Some(seeds) = run.candidates() {
        return sweep.has_any(run.scenario(), seeds);
    }
    sweep.has(run.scenario(), &run.seed_text())
        || (run.entry.expected.canary.is_some() && sweep.is_caught(run.scenario()))
}
