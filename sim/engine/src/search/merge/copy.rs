//! Copies a sweep's records and saved runs into the merged directory.

use super::input::InputSweep;
use crate::{
    Error,
    search::sweep::{records::parse_record, stored},
};
use squall_report::{AddResult, CommandLine, RunResult, Sweep, with_replay_command};
use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader, Write},
    path::Path,
    sync::mpsc::{SyncSender, sync_channel},
};

/// A line of a record file, with its parsed record.
struct ParsedLine {
    line: Vec<u8>,
    record: RunResult,
}

type Batch = Vec<ParsedLine>;

/// The number of records that the parsing thread sends at once.
const BATCH_SIZE: usize = 256;

/// Adds the records of the sweep `input` to the totals in `sweep`, writes them to `out`, and copies
/// the saved runs into `dir`. Returns the number of records in `input`.
///
/// If the shards' `listings_differ`, a failure that several of them recorded may have different digests.
pub(super) fn copy_sweep(
    input: &InputSweep,
    listings_differ: bool,
    dir: &Path,
    sweep: &mut Sweep,
    out: &mut impl Write,
) -> Result<usize, Error> {
    std::thread::scope(|scope| {
        let (sender, batches) = sync_channel::<Batch>(4);
        let mut files = input.record_files.iter();
        let parser = scope.spawn(move || files.try_for_each(|file| send_records(file, &sender)));
        let mut count = 0;
        for parsed in batches.iter().flatten() {
            let ParsedLine {
                mut line,
                mut record,
            } = parsed;
            count += 1;
            let is_upgraded = stored::upgrade(&mut record, &line, &input.manifest.scenarios);
            let earlier = || sweep.failed_result(&record.scenario, &record.seed);
            if listings_differ
                && earlier().is_some_and(|earlier| earlier.fingerprint == record.fingerprint)
            {
                continue;
            }
            let new_dir = copy_saved_run(&record, input, dir)?;
            if is_upgraded || new_dir.is_some() {
                record.kept = new_dir.or(record.kept);
                line = record.to_line().into_bytes();
            }
            if !line.ends_with(b"\n") {
                line.push(b'\n');
            }
            let is_rechecked = record.made.as_ref().is_some_and(|made| made.twice);
            sweep.rechecked +=
                u64::from(is_rechecked && !sweep.has(&record.scenario, &record.seed));
            if sweep.add_result(record) != AddResult::Again {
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
            batch.push(ParsedLine { line, record });
        }
        if batch.len() == BATCH_SIZE && sender.send(std::mem::take(&mut batch)).is_err() {
            return Ok(());
        }
    }
}

/// Copies a record's saved run from one sweep directory to another. Returns the run's new
/// directory, or `None` if there is no saved run.
fn copy_saved_run(
    record: &RunResult,
    input: &InputSweep,
    target: &Path,
) -> Result<Option<String>, Error> {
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
    let from = input.dir.join(&relative);
    let to = target.join(&relative);
    let new_dir = to.display().to_string();
    if from.is_dir() && !to.exists() {
        copy_dir(&from, &to, &input.manifest.system_options).map_err(Error::io(&to))?;
    }
    Ok(to.exists().then_some(new_dir))
}

/// Copies a saved run, whose reports get the command that replays the copy. Symbolic links inside
/// the run are skipped.
fn copy_dir(from: &Path, to: &Path, system_options: &[(String, String)]) -> io::Result<()> {
    fs::create_dir_all(to)?;
    let replay = CommandLine::replay(to).with_recorded_system(system_options);
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let name = entry.file_name();
        let file_type = entry.file_type()?;
        let source = entry.path();
        let target = to.join(&name);
        if file_type.is_dir() {
            copy_dir(&source, &target, system_options)?;
        } else if file_type.is_file() && (name == "report.txt" || name == "report.html") {
            let report = fs::read_to_string(source)?;
            let moved = with_replay_command(&report, &replay);
            fs::write(target, moved.unwrap_or(report))?;
        } else if file_type.is_file() {
            fs::copy(source, target)?;
        }
    }
    Ok(())
}
