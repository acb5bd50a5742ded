//! `squall merge`: the parts of a sweep, from wherever they ran, as if one machine had run them.

use crate::{
    Exit,
    artifacts::new_directory,
    bundle::unzip,
    commands::sweep::{
        item::{Item, expected, items},
        legacy,
        report::{Output, exit, report, small},
        state::{Asked, record, record_files},
    },
    failure::Failure,
    terminal::columns,
};
use squall_report::{Added, Record, Sweep};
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
    /// The directories that sweeps wrote, or directories and .zip files that hold them
    #[arg(required = true)]
    parts: Vec<PathBuf>,
    /// Where the whole is kept
    #[arg(long, default_value = "reports")]
    reports: PathBuf,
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

fn find(dir: &Path, depth: u32, into: &mut Vec<PathBuf>) -> Result<(), Failure> {
    if dir.join("sweep.json").is_file() {
        into.push(dir.to_path_buf());
        return Ok(());
    }
    for entry in fs::read_dir(dir).map_err(Failure::io(dir))? {
        let entry = entry.map_err(Failure::io(dir))?;
        // A link, such as `latest`, leads to what is found anyway.
        if depth > 0 && entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            find(&entry.path(), depth - 1, into)?;
        }
    }
    Ok(())
}

impl Part {
    fn read(dir: PathBuf) -> Result<Part, Failure> {
        let (asked, files) = (Asked::read(&dir)?, record_files(&dir)?);
        let mut first = String::new();
        if let Some(file) = files.first() {
            let opened = fs::File::open(file).map_err(Failure::io(file))?;
            _ = BufReader::new(opened).read_line(&mut first);
        }
        Ok(Part { dir, asked, files, first })
    }

    /// Why this cannot be a part of the same sweep as that one.
    fn differs(&self, other: &Part) -> Option<&'static str> {
        let (a, b) = (&self.asked, &other.asked);
        match () {
            () if a.commit != b.commit || (a.commit.is_none() && a.source_sha256 != b.source_sha256) => Some("other code"),
            () if a.scenarios != b.scenarios || a.files != b.files => Some("other scenarios"),
            () if a.bugs != b.bugs => Some("other planted bugs"),
            () if a.seeds != b.seeds => Some("other seeds"),
            () => None,
        }
    }
}

/// Gives the parts written by release 1657bdb, which list no scenarios, those of an earlier merge or those that their records imply.
fn complete_legacy_parts(parts: &mut [Part]) -> Result<(), Failure> {
    let scenarios = match parts.iter().find(|part| !part.asked.scenarios.is_empty()) {
        Some(part) => part.asked.scenarios.clone(),
        None => legacy::infer_scenarios(
            &parts[0].asked.files,
            parts[0].asked.seeds,
            &parts.iter().flat_map(|part| part.files.clone()).collect::<Vec<_>>(),
        )?,
    };
    parts.iter_mut().filter(|part| part.asked.scenarios.is_empty()).for_each(|part| part.asked.scenarios.clone_from(&scenarios));
    Ok(())
}

pub(crate) fn run(args: &Args) -> Result<Exit, Failure> {
    let (mut found, mut unpacked): (Vec<PathBuf>, Vec<TempDir>) = Default::default();
    for given in &args.parts {
        let dir = if given.is_dir() && given.ancestors().any(Path::is_symlink) {
            // `latest` is about to point at the directory that this command creates.
            fs::canonicalize(given).map_err(Failure::io(given))?
        } else if given.is_dir() {
            given.clone()
        } else {
            unpacked.push(unzip(given)?);
            unpacked[unpacked.len() - 1].path().to_path_buf()
        };
        let before = found.len();
        find(&dir, DEPTH, &mut found)?;
        if found.len() == before {
            return Err(Failure::Usage(format!("{}: there is no sweep in it (no sweep.json)", given.display())));
        }
    }
    let mut parts = found.into_iter().map(Part::read).collect::<Result<Vec<_>, _>>()?;
    parts.sort_by(|a, b| (a.asked.shard, &a.first).cmp(&(b.asked.shard, &b.first)));
    complete_legacy_parts(&mut parts)?;
    let one = &parts[0];
    if let Some((other, what)) = parts.iter().find_map(|part| Some((part, part.differs(one)?))) {
        return Err(Failure::Usage(format!(
            "{} and {} ran {what}: they are no parts of one sweep",
            one.dir.display(),
            other.dir.display()
        )));
    }
    let dir = new_directory(&args.reports)?;
    let (asked, parts_there) = (&one.asked, parts.iter().filter_map(|part| part.asked.shard).collect::<BTreeSet<_>>());
    asked.of_all_parts().save(&dir)?;
    let path = dir.join("records.jsonl");
    let mut out = BufWriter::new(fs::File::create_new(&path).map_err(Failure::io(&path))?);
    let mut sweep = Sweep::default();
    for part in &parts {
        merge(part, &dir, &mut sweep, &mut out)?;
    }
    out.flush().map_err(Failure::io(&path))?;
    let all = items(&asked.scenarios, asked.seeds.0..asked.seeds.1, None);
    sweep.selected = expected(&all);
    // A part that ended as it was told to has left nothing out; of what it did not run nothing is expected.
    let mut ended: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (part, why) in parts.iter().filter_map(|part| Some((part, part.asked.ended.as_deref()?))) {
        ended.entry(why).or_default().extend(part.asked.shard.map(|(i, n)| format!("{i}/{n}")));
    }
    let is_excused = |item: &Item<'_>| parts.iter().any(|part| part.asked.ended.is_some() && item.is_in(part.asked.shard));
    let mut missing: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for item in &all {
        let seed = item.seed_text();
        // A canary needs to fail once.
        let is_caught = item.of.expected.canary.is_some() && sweep.is_caught(item.scenario());
        if !(is_caught || is_excused(item) || sweep.has(item.scenario(), &seed)) {
            missing.entry(item.scenario()).or_default().push(seed);
        }
    }
    let ended =
        ended.into_iter().map(|(why, parts)| if parts.is_empty() { why.to_string() } else { format!("{why} (part {})", parts.join(", ")) });
    let told: Vec<String> = told_missing(&missing, &parts_there).into_iter().chain(ended).collect();
    sweep.cut_short = (!told.is_empty()).then(|| told.join("; "));
    (sweep.small, sweep.columns) = (small(&sweep), columns());
    report(&args.output, &sweep, &dir)?;
    let exit = exit(&sweep, None, args.output.strict);
    Ok(if exit == Exit::Ok && !missing.is_empty() { Exit::Inconclusive } else { exit })
}

/// Lines, and the records that they are.
type Batch = Vec<(Vec<u8>, Record)>;

/// So many at a time go from the thread that reads to the one that counts.
const BATCH: usize = 256;

/// Reads the records of a file, and hands them over in order.
fn read(file: &Path, over: &SyncSender<Batch>) -> Result<(), Failure> {
    let mut lines = BufReader::with_capacity(1 << 18, fs::File::open(file).map_err(Failure::io(file))?);
    let mut batch = Batch::new();
    loop {
        let mut line = vec![];
        if lines.read_until(b'\n', &mut line).map_err(Failure::io(file))? == 0 {
            _ = over.send(batch);
            return Ok(());
        }
        // What a kill has torn is a run that was not done.
        let Some(record) = record(&line, file)? else { continue };
        batch.push((line, record));
        if batch.len() == BATCH && over.send(std::mem::take(&mut batch)).is_err() {
            return Ok(());
        }
    }
}

/// Adds the records of a part; what was kept of their runs goes with them.
fn merge(part: &Part, dir: &Path, sweep: &mut Sweep, out: &mut impl Write) -> Result<(), Failure> {
    std::thread::scope(|scope| {
        let (over, batches) = sync_channel::<Batch>(4);
        let reads = scope.spawn(move || part.files.iter().try_for_each(|file| read(file, &over)));
        for (mut line, mut record) in batches.iter().flatten() {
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
            sweep.rechecked += u64::from(record.made.as_ref().is_some_and(|made| made.twice) && !sweep.has(&record.scenario, &record.seed));
            if sweep.add(record) != Added::Again {
                out.write_all(&line).map_err(Failure::io(dir))?;
            }
        }
        reads.join().unwrap_or_else(|_| Err(Failure::Run(squall_run::RunError::Harness("reading records panicked".to_string()))))
    })
}

/// Where the run of a record is kept from now on, if it was kept.
fn kept_here(record: &Record, part: &Part, dir: &Path) -> Result<Option<String>, Failure> {
    let Some(kept) = &record.kept else { return Ok(None) };
    // Where it was is of another machine: it stands in the part's own directory, by scenario and seed.
    let Some(name) = Path::new(kept).file_name() else { return Ok(None) };
    // Nor does a name lead out of it, whoever wrote the record.
    if Path::new(&record.scenario).file_name() != Some(record.scenario.as_ref()) {
        return Ok(None);
    }
    let place = Path::new(&record.scenario).join(name);
    let (from, to) = (part.dir.join(&place), dir.join(&place));
    let now = to.display().to_string();
    if from.is_dir() && !to.exists() {
        copy(&from, &to, (kept, &now)).map_err(Failure::io(&to))?;
    }
    Ok(to.exists().then_some(now))
}

/// The same record, kept elsewhere.
fn with_kept(line: &[u8], kept: &str) -> Result<Vec<u8>, Failure> {
    let read = serde_json::from_slice::<Record>(line);
    let record = read.map_err(|e| Failure::Usage(format!("a record that was read once cannot be read again: {e}")))?;
    Ok(Record { kept: Some(kept.to_string()), ..record }.to_line().into_bytes())
}

/// Copies a directory. What people read there names the place where it was.
fn copy(from: &Path, to: &Path, (was, is): (&str, &str)) -> std::io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (kind, to) = (entry.file_type()?, to.join(entry.file_name()));
        if kind.is_dir() {
            copy(&entry.path(), &to, (was, is))?;
        } else if kind.is_file() && to.extension().is_some_and(|e| e == "html" || e == "txt") {
            fs::write(to, fs::read_to_string(entry.path())?.replace(was, is))?;
        } else if kind.is_file() {
            fs::copy(entry.path(), to)?;
        }
    }
    Ok(())
}

/// What is not there, in words.
fn told_missing(missing: &BTreeMap<&str, Vec<String>>, there: &BTreeSet<(u64, u64)>) -> Option<String> {
    let count: usize = missing.values().map(Vec::len).sum();
    if count == 0 {
        return None;
    }
    let n = there.iter().map(|(_, n)| *n).max().unwrap_or(1);
    let parts: Vec<String> = (1..=n).filter(|i| n > 1 && !there.contains(&(*i, n))).map(|i| format!("{i}/{n}")).collect();
    let parts = if parts.is_empty() { String::new() } else { format!("; nothing came from part {}", parts.join(", ")) };
    let of = |(scenario, seeds): (&&str, &Vec<String>)| {
        let more = seeds.len().saturating_sub(NAMED);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        format!("{scenario} {}{more}", seeds[..seeds.len().min(NAMED)].join(", "))
    };
    Some(format!("{count} runs are missing: {}{parts}", missing.iter().map(of).collect::<Vec<_>>().join("; ")))
}
