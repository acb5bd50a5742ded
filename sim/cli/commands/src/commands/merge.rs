//! `squall merge`: combines the shards of a sweep into the result that one machine would have produced.

use crate::{
    commands::sweep::{
        finish,
        item::{Chosen, expected, items},
        legacy,
        report::{Output, small},
        state::{Asked, MergedShard, record, record_files},
        with_junit,
    },
    terminal::columns,
};
use squall_engine::{Error, Exit, artifacts::create_report_dir, bundle::unzip};
use squall_report::{Added, CommandLine, Record, Sweep};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{BufRead, BufReader, BufWriter, Write},
    path::{Path, PathBuf},
    sync::mpsc::{SyncSender, sync_channel},
};
use tempfile::TempDir;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Sweep directories, or directories and .zip files that contain them
    #[arg(required = true)]
    parts: Vec<PathBuf>,
    /// Directory for the merged result
    #[arg(long, value_name = "DIR", default_value = "reports")]
    reports: PathBuf,
    /// Accept shards from different builds of a custom harness if they ran at the same commit
    #[arg(long)]
    trust_commit: bool,
    #[command(flatten)]
    output: Output,
}

/// Deeper than that nobody looks for sweeps.
const DEPTH: u32 = 8;

/// Of what is missing, so many seeds are named.
const NAMED: usize = 5;

/// One sweep that was found.
struct Part {
    dir: PathBuf,
    asked: Asked,
    files: Vec<PathBuf>,
    /// Its first line: parts come in the same order, in whichever they are given.
    first: String,
}

fn find(dir: &Path, depth: u32, into: &mut Vec<PathBuf>) -> Result<(), Error> {
    if dir.join("sweep.json").is_file() {
        into.push(dir.to_path_buf());
        return Ok(());
    }
    for entry in fs::read_dir(dir).map_err(Error::io(dir))? {
        let entry = entry.map_err(Error::io(dir))?;
        // A link, such as `latest`, leads to what is found anyway.
        if depth > 0 && entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            find(&entry.path(), depth - 1, into)?;
        }
    }
    Ok(())
}

impl Part {
    fn read(dir: PathBuf) -> Result<Part, Error> {
        let (asked, files) = (Asked::read(&dir)?, record_files(&dir)?);
        let mut first = String::new();
        if let Some(file) = files.first() {
            let opened = fs::File::open(file).map_err(Error::io(file))?;
            _ = BufReader::new(opened).read_line(&mut first);
        }
        Ok(Part {
            dir,
            asked,
            files,
            first,
        })
    }

    /// Describes the difference that prevents merging this shard with `other`.
    fn differs(&self, other: &Part, trust_commit: bool) -> Option<&'static str> {
        let (a, b) = (&self.asked, &other.asked);
        // Machines may keep the same scenario at different paths.
        let contents = |asked: &Asked| -> (Vec<String>, Vec<Chosen>) {
            let unnamed = |one: &Chosen| {
                let mut one = one.clone();
                (one.path, one.expected.file.0) = Default::default();
                one
            };
            (
                asked.files.iter().map(|(_, hash)| hash.clone()).collect(),
                asked.scenarios.iter().map(unnamed).collect(),
            )
        };
        let (same_build, same_commit) = (
            a.source_sha256 == b.source_sha256,
            a.commit.is_some() && a.commit == b.commit,
        );
        match () {
            () if !same_build && !same_commit => Some("different code"),
            () if !same_build && !trust_commit => Some(
                "different builds of one commit. Build the harness once for all shards, or pass --trust-commit if the sources were identical",
            ),
            () if contents(a) != contents(b) => Some("different scenarios"),
            () if a.bugs != b.bugs => Some("different planted bugs"),
            () if a.seeds != b.seeds => Some("different seeds"),
            () => None,
        }
    }

    /// Returns the shards in this directory, which has `records` records. `is_sharded` is true if any input is a single shard.
    fn shards(&self, records: usize, is_sharded: bool) -> Vec<MergedShard> {
        let Asked {
            shard,
            ended,
            ended_after,
            merged,
            ..
        } = &self.asked;
        // Stopping early does not excuse records that were lost afterwards.
        let is_intact = ended_after.is_none_or(|runs| records >= runs);
        // Release 6ceb66f copied one shard's `ended` to the merged result, where it would excuse all shards.
        let is_old_merge = is_sharded && shard.is_none() && ended_after.is_none();
        let own = [MergedShard {
            shard: *shard,
            ended: ended.clone().filter(|_| !is_old_merge),
        }];
        let all = if merged.is_empty() {
            &own[..]
        } else {
            &merged[..]
        };
        all.iter()
            .map(|one| MergedShard {
                shard: one.shard,
                ended: one.ended.clone().filter(|_| is_intact),
            })
            .collect()
    }
}

/// Gives the parts written by release 1657bdb, which list no scenarios, those of an earlier merge or those that their records imply.
fn complete_legacy_parts(parts: &mut [Part]) -> Result<(), Error> {
    let scenarios = match parts.iter().find(|part| !part.asked.scenarios.is_empty()) {
        Some(part) => part.asked.scenarios.clone(),
        None => legacy::infer_scenarios(
            &parts[0].asked.files,
            parts[0].asked.seeds,
            &parts
                .iter()
                .flat_map(|part| part.files.clone())
                .collect::<Vec<_>>(),
        )?,
    };
    parts
        .iter_mut()
        .filter(|part| part.asked.scenarios.is_empty())
        .for_each(|part| part.asked.scenarios.clone_from(&scenarios));
    Ok(())
}

pub(crate) fn run(args: &Args) -> Result<Exit, Error> {
    with_junit(&args.output, || merge_all(args))
}

fn merge_all(args: &Args) -> Result<Exit, Error> {
    let (mut found, mut unpacked): (Vec<PathBuf>, Vec<TempDir>) = Default::default();
    for given in &args.parts {
        let dir = if given.is_dir() && given.ancestors().any(Path::is_symlink) {
            // `latest` is about to point at the directory that this command creates.
            fs::canonicalize(given).map_err(Error::io(given))?
        } else if given.is_dir() {
            given.clone()
        } else {
            unpacked.push(unzip(given)?);
            unpacked[unpacked.len() - 1].path().to_path_buf()
        };
        let before = found.len();
        find(&dir, DEPTH, &mut found)?;
        if found.len() == before {
            return Err(Error::Usage(format!(
                "{} contains no sweep: no sweep.json was found",
                given.display()
            )));
        }
    }
    let mut parts = found
        .into_iter()
        .map(Part::read)
        .collect::<Result<Vec<_>, _>>()?;
    parts.sort_by(|a, b| (a.asked.shard, &a.first).cmp(&(b.asked.shard, &b.first)));
    complete_legacy_parts(&mut parts)?;
    let one = &parts[0];
    if let Some((other, what)) = parts
        .iter()
        .find_map(|part| Some((part, part.differs(one, args.trust_commit)?)))
    {
        return Err(Error::Usage(format!(
            "{} and {} are not shards of one sweep: they ran {what}",
            one.dir.display(),
            other.dir.display()
        )));
    }
    let dir = create_report_dir(&args.reports)?;
    let path = dir.join("records.jsonl");
    let mut out = BufWriter::new(fs::File::create_new(&path).map_err(Error::io(&path))?);
    let (mut sweep, mut shards) = (Sweep::default(), BTreeSet::new());
    let is_sharded = parts.iter().any(|part| part.asked.shard.is_some());
    for part in &parts {
        let records = merge(part, &dir, &mut sweep, &mut out)?;
        shards.extend(part.shards(records, is_sharded));
    }
    out.flush().map_err(Error::io(&path))?;
    // Only the shards that stopped early are excused when this result is merged again, not the whole sweep.
    let mut asked = one.asked.clone();
    (asked.shard, asked.ended, asked.ended_after, asked.merged) =
        (None, None, Some(sweep.runs()), shards.into_iter().collect());
    asked.save(&dir)?;
    let all = || items(&asked.scenarios, asked.seeds.0..asked.seeds.1, None);
    let mut missing: BTreeMap<&str, Missing> = BTreeMap::new();
    for item in all().filter(|item| {
        !asked
            .merged
            .iter()
            .any(|part| part.ended.is_some() && item.is_in(part.shard))
    }) {
        let seed = item.seed_text();
        let is_caught = item.of.expected.canary.is_some() && sweep.is_caught(item.scenario());
        if !(is_caught || sweep.has(item.scenario(), &seed)) {
            let missing = missing.entry(item.scenario()).or_default();
            missing.count += 1;
            missing
                .first
                .extend((missing.count <= NAMED).then_some(seed));
        }
    }
    let mut ended: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (part, why) in asked
        .merged
        .iter()
        .filter_map(|part| Some((part, part.ended.as_deref()?)))
    {
        ended
            .entry(why)
            .or_default()
            .extend(part.shard.map(|(i, n)| format!("{i}/{n}")));
    }
    let ended = ended.into_iter().map(|(why, parts)| {
        if parts.is_empty() {
            why.to_string()
        } else {
            format!("{why} (shard {})", parts.join(", "))
        }
    });
    (sweep.selected, sweep.context) = (expected(all()), asked.context());
    (sweep.context.strict, sweep.context.incomplete) = (
        args.output.strict,
        describe_missing(&missing, &asked.merged),
    );
    let reasons: Vec<String> = sweep
        .context
        .incomplete
        .clone()
        .into_iter()
        .chain(ended)
        .collect();
    sweep.cut_short = (!reasons.is_empty()).then(|| reasons.join("; "));
    (sweep.small, sweep.columns) = (small(&sweep), columns());
    finish(&args.output, &sweep, &dir, None)
}

/// Lines, and the records that they are.
type Batch = Vec<(Vec<u8>, Record)>;

/// So many at a time go from the thread that reads to the one that counts.
const BATCH: usize = 256;

/// Reads the records of a file, and hands them over in order.
fn read(file: &Path, over: &SyncSender<Batch>) -> Result<(), Error> {
    let mut lines =
        BufReader::with_capacity(1 << 18, fs::File::open(file).map_err(Error::io(file))?);
    let mut batch = Batch::new();
    loop {
        let mut line = vec![];
        if lines
            .read_until(b'\n', &mut line)
            .map_err(Error::io(file))?
            == 0
        {
            _ = over.send(batch);
            return Ok(());
        }
        // What a kill has torn is a run that was not done.
        let Some(record) = record(&line, file)? else {
            continue;
        };
        batch.push((line, record));
        if batch.len() == BATCH && over.send(std::mem::take(&mut batch)).is_err() {
            return Ok(());
        }
    }
}

/// Adds the records of a shard and copies its saved runs. Returns the number of records.
fn merge(part: &Part, dir: &Path, sweep: &mut Sweep, out: &mut impl Write) -> Result<usize, Error> {
    std::thread::scope(|scope| {
        let (over, batches) = sync_channel::<Batch>(4);
        let reads = scope.spawn(move || part.files.iter().try_for_each(|file| read(file, &over)));
        let mut count = 0;
        for (mut line, mut record) in batches.iter().flatten() {
            count += 1;
            if legacy::upgrade(&mut record, &part.asked.scenarios) {
                line = record.to_line().into_bytes();
            }
            if let Some(moved) = kept_here(&record, part, dir)? {
                line = with_kept(&line, &moved)?;
                record.kept = Some(moved);
            }
            if !line.ends_with(b"\n") {
                line.push(b'\n');
            }
            sweep.rechecked += u64::from(
                record.made.as_ref().is_some_and(|made| made.twice)
                    && !sweep.has(&record.scenario, &record.seed),
            );
            if sweep.add(record) != Added::Again {
                out.write_all(&line).map_err(Error::io(dir))?;
            }
        }
        reads.join().unwrap_or_else(|_| {
            Err(Error::Run(squall_run::RunError::Harness(
                "reading records panicked".to_string(),
            )))
        })?;
        Ok(count)
    })
}

/// Where the run of a record is kept from now on, if it was kept.
fn kept_here(record: &Record, part: &Part, dir: &Path) -> Result<Option<String>, Error> {
    let Some(kept) = &record.kept else {
        return Ok(None);
    };
    // Where it was is of another machine: it stands in the part's own directory, by scenario and seed.
    let Some(name) = Path::new(kept).file_name() else {
        return Ok(None);
    };
    // Nor does a name lead out of it, whoever wrote the record.
    if Path::new(&record.scenario).file_name() != Some(record.scenario.as_ref()) {
        return Ok(None);
    }
    let place = Path::new(&record.scenario).join(name);
    let (from, to) = (part.dir.join(&place), dir.join(&place));
    let now = to.display().to_string();
    if from.is_dir() && !to.exists() {
        copy(&from, &to, (kept, &now)).map_err(Error::io(&to))?;
    }
    Ok(to.exists().then_some(now))
}

/// The same record, kept elsewhere.
fn with_kept(line: &[u8], kept: &str) -> Result<Vec<u8>, Error> {
    let read = serde_json::from_slice::<Record>(line);
    let record = read.map_err(|e| Error::Usage(format!("invalid record: {e}")))?;
    Ok(Record {
        kept: Some(kept.to_string()),
        ..record
    }
    .to_line()
    .into_bytes())
}

/// Returns `text` with the paths in its `replay` commands changed from `was` to `is`. `escape` is the encoding of the file's format.
fn relocate(text: &str, (was, is): (&str, &str), escape: fn(&str) -> String) -> String {
    // The last word of the command, which has the suffix inside its quotes.
    let word = |dir: &str, suffix: &str| {
        let command = CommandLine::replay(format!("{dir}{suffix}")).to_string();
        escape(&command[CommandLine::new("replay").to_string().len()..])
    };
    let (old, new) = (word(was, ""), word(is, ""));
    let small = word(was, "/small");
    let pieces = text.split(&small).map(|piece| piece.replace(&old, &new));
    pieces.collect::<Vec<_>>().join(&word(is, "/small"))
}

/// Copies a saved run, and updates the commands in its reports.
fn copy(from: &Path, to: &Path, (was, is): (&str, &str)) -> std::io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (kind, to) = (entry.file_type()?, to.join(entry.file_name()));
        if kind.is_dir() {
            copy(&entry.path(), &to, (was, is))?;
        } else if kind.is_file() && to.extension().is_some_and(|e| e == "html" || e == "txt") {
            let html = |text: &str| {
                text.replace('&', "&amp;")
                    .replace('<', "&lt;")
                    .replace('>', "&gt;")
                    .replace('"', "&quot;")
            };
            let escape: fn(&str) -> String = if to.extension().is_some_and(|e| e == "html") {
                html
            } else {
                str::to_string
            };
            fs::write(
                to,
                relocate(&fs::read_to_string(entry.path())?, (was, is), escape),
            )?;
        } else if kind.is_file() {
            fs::copy(entry.path(), to)?;
        }
    }
    Ok(())
}

/// The runs of one scenario that no shard recorded.
#[derive(Default)]
struct Missing {
    count: usize,
    /// The first few seeds.
    first: Vec<String>,
}

/// Describes the missing runs and shards, if there are any.
fn describe_missing(missing: &BTreeMap<&str, Missing>, present: &[MergedShard]) -> Option<String> {
    let count: usize = missing.values().map(|missing| missing.count).sum();
    if count == 0 {
        return None;
    }
    let present: BTreeSet<(u64, u64)> = present.iter().filter_map(|part| part.shard).collect();
    let n = present.iter().map(|(_, n)| *n).max().unwrap_or(1);
    let absent: Vec<String> = (1..=n)
        .filter(|i| n > 1 && !present.contains(&(*i, n)))
        .map(|i| format!("{i}/{n}"))
        .collect();
    let absent = if absent.is_empty() {
        String::new()
    } else {
        format!("; no results from shard {}", absent.join(", "))
    };
    let describe = |(scenario, missing): (&&str, &Missing)| {
        let more = missing.count - missing.first.len();
        let more = if more > 0 {
            format!(" and {more} more")
        } else {
            String::new()
        };
        format!("{scenario} {}{more}", missing.first.join(", "))
    };
    let runs = if count == 1 { "run is" } else { "runs are" };
    Some(format!(
        "{count} {runs} missing: {}{absent}",
        missing.iter().map(describe).collect::<Vec<_>>().join("; ")
    ))
}
