//! The history of nights: a file to which lines are added, and which is merged by putting two together.

use super::drafts::{draft, short};
use crate::{
    Exit,
    artifacts::commit_here,
    commands::sweep::state::read_sweep,
    failure::Failure,
    terminal::{show, wall_ms},
};
use squall_report::{Finding, Known, Night, NightLine, findings, nights, sorted};
use std::{
    fs,
    io::Write as _,
    path::{Path, PathBuf},
};
use tabled::{builder::Builder, settings::Style};

#[derive(clap::Args)]
pub(super) struct Add {
    /// Directories of sweeps, or of what `merge` made of them
    #[arg(default_value = "reports/latest")]
    sweeps: Vec<PathBuf>,
    /// The history
    #[arg(long, value_name = "FILE", default_value = "nights.jsonl")]
    nights: PathBuf,
    /// What was tested [default: the commit of this directory, or else of the program]
    #[arg(long, value_name = "COMMIT")]
    commit: Option<String>,
    /// Write an issue for each finding that is new or back, ten at the most, into this directory
    #[arg(long, value_name = "DIR")]
    issues: Option<PathBuf>,
}

#[derive(clap::Args)]
pub(super) struct Know {
    /// The finding, such as liveness/not-served
    fingerprint: String,
    /// Where it is dealt with
    #[arg(long)]
    link: String,
    /// The last day on which it is no news: 2027-01-31
    #[arg(long, value_name = "DATE", value_parser = day)]
    until: u64,
    /// The history
    #[arg(long, value_name = "FILE", default_value = "nights.jsonl")]
    nights: PathBuf,
}

#[derive(clap::Args)]
pub(super) struct Page {
    /// The histories
    #[arg(default_value = "nights.jsonl")]
    nights: Vec<PathBuf>,
    /// Where to write it
    #[arg(long, value_name = "FILE", default_value = "nights.html")]
    out: PathBuf,
}

/// The end of a day, in milliseconds since 1970.
fn day(text: &str) -> Result<u64, String> {
    let parsed = chrono::NaiveDate::parse_from_str(text, "%Y-%m-%d").ok().and_then(|day| day.and_hms_opt(23, 59, 59));
    let end = parsed.and_then(|end| u64::try_from(end.and_utc().timestamp_millis()).ok());
    end.ok_or_else(|| format!("`{text}` is not a day such as 2027-01-31"))
}

/// Reads histories. A last line that is torn was never there.
fn read(paths: &[PathBuf]) -> Result<(Vec<Night>, Vec<Known>), Failure> {
    let mut lines = vec![];
    for path in paths {
        let text = fs::read_to_string(path).map_err(Failure::io(path))?;
        for (i, line) in text.lines().enumerate().filter(|(_, line)| !line.trim().is_empty()) {
            match serde_json::from_str::<NightLine>(line) {
                Ok(line) => lines.push(line),
                Err(e) if i + 1 == text.lines().count() && !text.ends_with('\n') => {
                    eprintln!("warning: {}: the last line is torn: {e}", path.display());
                }
                Err(e) => return Err(Failure::Usage(format!("{}: line {} is of no history of nights: {e}", path.display(), i + 1))),
            }
        }
    }
    Ok(sorted(lines))
}

fn append(path: &Path, line: &NightLine) -> Result<(), Failure> {
    let torn = fs::read(path).is_ok_and(|text| !text.is_empty() && !text.ends_with(b"\n"));
    let line = format!("{}{}\n", if torn { "\n" } else { "" }, serde_json::to_string(line).expect("it has a JSON form"));
    let mut file = fs::OpenOptions::new().create(true).append(true).open(path).map_err(Failure::io(path))?;
    file.write_all(line.as_bytes()).map_err(Failure::io(path))
}

/// When a file was last written, in milliseconds since 1970.
fn modified_ms(path: &Path) -> Option<u64> {
    let since_epoch = fs::metadata(path).ok()?.modified().ok()?.duration_since(std::time::UNIX_EPOCH).ok()?;
    u64::try_from(since_epoch.as_millis()).ok()
}

pub(super) fn add(args: &Add) -> Result<Exit, Failure> {
    let known = if args.nights.exists() { read(std::slice::from_ref(&args.nights))?.0 } else { vec![] };
    for given in &args.sweeps {
        // Where sweeps write, `latest` leads to the newest.
        let latest = given.join("latest");
        let dir = if !given.join("sweep.json").exists() && latest.join("sweep.json").exists() { &latest } else { given };
        let (asked, sweep) = read_sweep(dir)?;
        let file = |name: &str| {
            let of = asked.scenarios.iter().find(|chosen| chosen.expected.scenario == name);
            of.map_or(String::new(), |chosen| chosen.path.display().to_string())
        };
        let mut night = Night::of(&sweep, file);
        night.commit = args.commit.clone().or_else(commit_here).unwrap_or(night.commit);
        if night.scenarios.is_empty() {
            return Err(Failure::Usage(format!("{}: nothing was run in it", dir.display())));
        }
        // Records of release 1657bdb have no timestamp. The file's is the best substitute, but a copy has a different one.
        let is_undated = night.at == 0;
        if is_undated {
            night.at = modified_ms(&dir.join("sweep.json")).unwrap_or(0);
        }
        if known.iter().any(|other| other.digest == night.digest && (is_undated || other.at == night.at)) {
            eprintln!("{} is in {} already", dir.display(), args.nights.display());
        } else {
            append(&args.nights, &NightLine::Night(night))?;
        }
    }
    let (nights, known) = read(std::slice::from_ref(&args.nights))?;
    let findings = findings(&nights, &known, wall_ms());
    show(&table(&findings, &nights));
    if let Some(dir) = &args.issues {
        for path in draft(&findings, dir)? {
            println!("{}", path.display());
        }
    }
    let is_news = |finding: &Finding<'_>| finding.status.is_seen() && finding.known.is_none();
    Ok(if findings.iter().any(is_news) { Exit::Violation } else { Exit::Ok })
}

fn table(findings: &[Finding<'_>], nights: &[Night]) -> String {
    let last = nights.last().map_or(String::new(), |night| {
        let runs: u64 = night.scenarios.values().map(|ran| ran.runs).sum();
        format!("night {} of {}, commit {}: {runs} runs", nights.len(), nights.len(), short(&night.commit))
    });
    if findings.is_empty() {
        return format!("{last}, and nothing was ever found\n");
    }
    let mut table = Builder::default();
    table.push_record(["finding", "in", "is", "runs", "since", "known"]);
    for finding in findings {
        let Finding { status, last, nights: (first, _), count, known } = finding;
        let known = known.map_or(String::new(), |known| known.link.clone());
        table.push_record([&last.fingerprint, &last.scenario, status.word(), &count.to_string(), short(&first.commit), &known]);
    }
    format!("{}\n\n{last}\n", table.build().with(Style::blank()))
}

pub(super) fn know(args: &Know) -> Result<Exit, Failure> {
    let (nights, _) = read(std::slice::from_ref(&args.nights))?;
    if !nights.iter().flat_map(|night| &night.found).any(|found| found.fingerprint == args.fingerprint) {
        return Err(Failure::Usage(format!("{} was never found in {}", args.fingerprint, args.nights.display())));
    }
    let known = Known { fingerprint: args.fingerprint.clone(), link: args.link.clone(), until: args.until };
    append(&args.nights, &NightLine::Known(known)).map(|()| Exit::Ok)
}

pub(super) fn page(args: &Page) -> Result<Exit, Failure> {
    let (all, known) = read(&args.nights)?;
    if all.is_empty() {
        return Err(Failure::Usage("there is no night in it: `squall night add` takes one into it".to_string()));
    }
    fs::write(&args.out, nights(&all, &known, wall_ms())).map_err(Failure::io(&args.out))?;
    println!("{}", args.out.display());
    Ok(Exit::Ok)
}
