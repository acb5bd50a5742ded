//! Copies a sweep's records and saved runs into the merged directory.

use super::input::InputSweep;
use crate::{
    Error,
    sweep::{legacy, records::parse_record},
};
use squall_report::{AddResult, CommandLine, Record, Sweep};
use std::{
    ffi::OsStr,
    fs::{self, File},
    io::{self, BufRead, BufReader, Write},
    path::Path,
    sync::mpsc::{SyncSender, sync_channel},
};
use walkdir::WalkDir;

/// Lines of a record file, each with its parsed record.
type Batch = Vec<(Vec<u8>, Record)>;

/// The number of records that the parsing thread sends at once.
const BATCH_SIZE: usize = 256;

/// Adds the records of the sweep `input` to the totals in `sweep`, writes them to `out`, and copies
/// the saved runs into `dir`. Returns the number of records in `input`.
pub(super) fn copy_sweep(
    input: &InputSweep,
    dir: &Path,
    sweep: &mut Sweep,
    out: &mut impl Write,
) -> Result<usize, Error> {
    std::thread::scope(|scope| {
        let (sender, batches) = sync_channel::<Batch>(4);
        let mut files = input.record_files.iter();
        let parser = scope.spawn(move || files.try_for_each(|file| send_records(file, &sender)));
        let mut count = 0;
        for (mut line, mut record) in batches.iter().flatten() {
            count += 1;
            if legacy::upgrade(&mut record, &input.manifest.scenarios) {
                line = record.to_line().into_bytes();
            }
            if let Some(new_dir) = copy_saved_run(&record, &input.dir, dir)? {
                // `record` has only the fields that the totals need, so the line is parsed again.
                let mut full: Record = serde_json::from_slice(&line)
                    .map_err(|e| Error::invalid_file(&input.dir, format!("invalid record: {e}")))?;
                (full.kept, record.kept) = (Some(new_dir.clone()), Some(new_dir));
                line = full.to_line().into_bytes();
            }
            if !line.ends_with(b"\n") {
                line.push(b'\n');
            }
            let is_rechecked = record.made.as_ref().is_some_and(|made| made.twice);
            sweep.rechecked +=
                u64::from(is_rechecked && !sweep.has(&record.scenario, &record.seed));
            if sweep.add(record) != AddResult::Again {
                out.write_all(&line).map_err(Error::io(dir))?;
            }
        }
        let panicked = |_| Err(Error::harness("the thread that reads records panicked"));
        parser.join().unwrap_or_else(panicked)?;
        Ok(count)
    })
}

/// Parses a record file and sends its records in order. Damaged lines are skipped.
fn send_records(path: &Path, sender: &SyncSender<Batch>) -> Result<(), Error> {
    let file = File::open(path).map_err(Error::io(path))?;
    let mut reader = BufReader::with_capacity(1 << 18, file);
    let mut batch = Batch::new();
    loop {
        let mut line = vec![];
        let length = reader.read_until(b'\n', &mut line);
        if length.map_err(Error::io(path))? == 0 {
            _ = sender.send(batch);
            return Ok(());
        }
        if let Some(record) = parse_record(&line, path)? {
            batch.push((line, record));
        }
        if batch.len() == BATCH_SIZE && sender.send(std::mem::take(&mut batch)).is_err() {
            return Ok(());
        }
    }
}

/// Copies a record's saved run from one sweep directory to another. Returns the run's new
/// directory, or `None` if there is no saved run.
fn copy_saved_run(record: &Record, source: &Path, target: &Path) -> Result<Option<String>, Error> {
    // The recorded path is from the machine that ran the shard, so only its last part is used.
    let Some(old_dir) = &record.kept else {
        return Ok(None);
    };
    let Some(name) = Path::new(old_dir).file_name() else {
        return Ok(None);
    };
    // Records are untrusted, so a scenario's name must not lead out of the sweep's directory.
    if Path::new(&record.scenario).file_name() != Some(record.scenario.as_ref()) {
        return Ok(None);
    }
    let relative = Path::new(&record.scenario).join(name);
    let (from, to) = (source.join(&relative), target.join(&relative));
    let new_dir = to.display().to_string();
    if from.is_dir() && !to.exists() {
        copy_dir(&from, &to, old_dir, &new_dir).map_err(Error::io(&to))?;
    }
    Ok(to.exists().then_some(new_dir))
}

/// Copies a saved run, and changes the `replay` commands in its reports from `old_dir` to
/// `new_dir`. Symbolic links inside the run are skipped.
fn copy_dir(from: &Path, to: &Path, old_dir: &str, new_dir: &str) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in WalkDir::new(from).min_depth(1) {
        let entry = entry?;
        let source = entry.path();
        let target = to.join(source.strip_prefix(from).map_err(io::Error::other)?);
        if entry.file_type().is_dir() {
            fs::create_dir_all(target)?;
        } else if entry.file_type().is_file() {
            let escape = match source.extension().and_then(OsStr::to_str) {
                Some("html") => escape_html,
                Some("txt") => str::to_string,
                _ => {
                    fs::copy(source, target)?;
                    continue;
                }
            };
            let text = fs::read_to_string(source)?;
            fs::write(target, relocate(&text, old_dir, new_dir, escape))?;
        }
    }
    Ok(())
}

/// Replaces `old_dir` with `new_dir` in the `replay` commands of `text`. `escape` encodes text for
/// the file's format.
fn relocate(text: &str, old_dir: &str, new_dir: &str, escape: fn(&str) -> String) -> String {
    // The command's last argument. If that is quoted, the suffix is inside the quotes.
    let argument = |dir: &str, suffix: &str| {
        let command = CommandLine::replay(format!("{dir}{suffix}")).to_string();
        escape(&command[CommandLine::new("replay").to_string().len()..])
    };
    let (old, new) = (argument(old_dir, ""), argument(new_dir, ""));
    let (old_shrunk, new_shrunk) = (argument(old_dir, "/small"), argument(new_dir, "/small"));
    let pieces = text.split(&old_shrunk).map(|p| p.replace(&old, &new));
    pieces.collect::<Vec<_>>().join(&new_shrunk)
}

fn escape_html(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
}
