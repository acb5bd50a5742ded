//! Reads and extends `nights.jsonl`. The file is append-only, and concatenating two histories merges them.

use super::drafts::{draft, escaped, short};
use crate::{commands::sweep::state::read_sweep, terminal::show};
use squall_engine::{Error, Exit, build_info::checked_out_commit, clock::unix_ms};
use squall_report::{Finding, Known, Night, NightHistory, NightLine, findings};
use std::{
    collections::BTreeSet,
    fs,
    io::Write as _,
    path::{Path, PathBuf},
};
use tabled::{builder::Builder, settings::Style};

#[derive(clap::Args)]
pub(super) struct Add {
    /// Sweep directories, or results of `merge`
    #[arg(default_value = "reports/latest")]
    sweeps: Vec<PathBuf>,
    /// The history file
    #[arg(long, value_name = "FILE", default_value = "nights.jsonl")]
    nights: PathBuf,
    /// The commit that was tested [default: the one checked out here, or else the program's]
    #[arg(long, value_name = "COMMIT")]
    commit: Option<String>,
    /// Write issue drafts for up to ten new or regressed findings into this directory
    #[arg(long, value_name = "DIR")]
    issues: Option<PathBuf>,
    /// Exit with 0 even if there are open findings. Errors still give a nonzero code
    #[arg(long)]
    exit_zero: bool,
}

#[derive(clap::Args)]
pub(super) struct Know {
    /// The finding's fingerprint, such as liveness/not-served
    fingerprint: String,
    /// The issue that tracks it
    #[arg(long)]
    link: String,
    /// The last day of the acknowledgement, such as 2027-01-31
    #[arg(long, value_name = "DATE", value_parser = day)]
    until: u64,
    /// The history file
    #[arg(long, value_name = "FILE", default_value = "nights.jsonl")]
    nights: PathBuf,
}

#[derive(clap::Args)]
pub(super) struct Page {
    /// History files
    #[arg(default_value = "nights.jsonl")]
    nights: Vec<PathBuf>,
    /// The HTML file to write
    #[arg(long, value_name = "FILE", default_value = "nights.html")]
    out: PathBuf,
}

/// The end of a day, in milliseconds since 1970.
fn day(text: &str) -> Result<u64, String> {
    let parsed = chrono::NaiveDate::parse_from_str(text, "%Y-%m-%d")
        .ok()
        .and_then(|day| day.and_hms_opt(23, 59, 59));
    let end = parsed.and_then(|end| u64::try_from(end.and_utc().timestamp_millis()).ok());
    end.ok_or_else(|| format!("`{text}` is not a date such as 2027-01-31"))
}

/// Reads histories. Damaged lines are skipped with a warning.
fn read(paths: &[PathBuf]) -> Result<NightHistory, Error> {
    let mut history = NightHistory::default();
    for path in paths {
        let bytes = fs::read(path).map_err(Error::io(path))?;
        for line in history
            .read(&bytes)
            .map_err(|why| Error::Usage(format!("{}: {why}", path.display())))?
        {
            eprintln!("warning: {}:{line}: skipped a damaged line", path.display());
        }
    }
    Ok(history)
}

fn append(path: &Path, line: &str) -> Result<(), Error> {
    let torn = fs::read(path).is_ok_and(|text| !text.is_empty() && !text.ends_with(b"\n"));
    let line = format!("{}{line}\n", if torn { "\n" } else { "" });
    let mut file = fs::OpenOptions::new()
        .create(true)
        .append(true)
        .open(path)
        .map_err(Error::io(path))?;
    file.write_all(line.as_bytes()).map_err(Error::io(path))
}

/// When a file was last written, in milliseconds since 1970.
fn modified_ms(path: &Path) -> Option<u64> {
    let since_epoch = fs::metadata(path)
        .ok()?
        .modified()
        .ok()?
        .duration_since(std::time::UNIX_EPOCH)
        .ok()?;
    u64::try_from(since_epoch.as_millis()).ok()
}

pub(super) fn add(args: &Add) -> Result<Exit, Error> {
    let mut history = if args.nights.exists() {
        read(std::slice::from_ref(&args.nights))?
    } else {
        NightHistory::default()
    };
    for given in &args.sweeps {
        // Where sweeps write, `latest` leads to the newest.
        let latest = given.join("latest");
        let dir = if !given.join("sweep.json").exists() && latest.join("sweep.json").exists() {
            &latest
        } else {
            given
        };
        let (asked, sweep) = read_sweep(dir)?;
        let file = |name: &str| {
            let of = asked
                .scenarios
                .iter()
                .find(|chosen| chosen.expected.scenario == name);
            of.map_or(String::new(), |chosen| chosen.path.display().to_string())
        };
        let mut night = Night::of(&sweep, file);
        night.commit = args
            .commit
            .clone()
            .or_else(checked_out_commit)
            .unwrap_or(night.commit);
        if sweep.runs() == 0 {
            return Err(Error::Usage(format!(
                "{}: the sweep has no runs",
                dir.display()
            )));
        }
        // Records of release 1657bdb have no timestamp. The file's is the best substitute, but a copy has a different one.
        let is_undated = night.at == 0;
        if is_undated {
            night.at = modified_ms(&dir.join("sweep.json")).unwrap_or(0);
        }
        if history
            .sorted()
            .0
            .iter()
            .any(|other| other.digest == night.digest && (is_undated || other.at == night.at))
        {
            eprintln!("{} is already in {}", dir.display(), args.nights.display());
        } else {
            let line = NightHistory::line(&night, &sweep);
            append(&args.nights, &line)?;
            history.read(line.as_bytes()).map_err(Error::Usage)?;
        }
    }
    let (nights, known) = history.sorted();
    let findings = findings(&nights, &known, unix_ms());
    show(&table(&findings, &nights));
    if let Some(dir) = &args.issues {
        draft(&findings, &history, dir)?;
    }
    let is_open = |finding: &Finding<'_>| finding.status.is_seen() && finding.known.is_none();
    Ok(if findings.iter().any(is_open) && !args.exit_zero {
        Exit::Violation
    } else {
        Exit::Ok
    })
}

fn table(findings: &[Finding<'_>], nights: &[Night]) -> String {
    let last = nights.last().map_or(String::new(), |night| {
        let runs: u64 = night.scenarios.values().map(|ran| ran.runs).sum();
        format!(
            "night {} of {}, commit {}: {runs} runs",
            nights.len(),
            nights.len(),
            escaped(short(&night.commit))
        )
    });
    if findings.is_empty() {
        return format!("{last}, no findings so far\n");
    }
    let mut table = Builder::default();
    table.push_record(["finding", "scenario", "status", "runs", "since", "known"]);
    for finding in findings {
        let Finding {
            status,
            last,
            nights: (first, _),
            count,
            known,
        } = finding;
        let known = known.map_or("", |known| &known.link);
        table.push_record(
            [
                &last.fingerprint,
                &last.scenario,
                status.word(),
                &count.to_string(),
                short(&first.commit),
                known,
            ]
            .map(escaped),
        );
    }
    format!("{}\n\n{last}\n", table.build().with(Style::blank()))
}

pub(super) fn know(args: &Know) -> Result<Exit, Error> {
    let (nights, _) = read(std::slice::from_ref(&args.nights))?.sorted();
    let all: BTreeSet<&str> = nights
        .iter()
        .flat_map(|night| &night.found)
        .map(|found| found.fingerprint.as_str())
        .collect();
    // A fingerprint without its cause acknowledges every cause.
    if !all.iter().any(|found| {
        *found == args.fingerprint || found.starts_with(&format!("{}/", args.fingerprint))
    }) {
        let all = if all.is_empty() {
            "none".to_string()
        } else {
            escaped(&all.into_iter().collect::<Vec<_>>().join(", "))
        };
        return Err(Error::Usage(format!(
            "{} has no finding `{}`. Its findings: {all}",
            args.nights.display(),
            args.fingerprint
        )));
    }
    let known = Known {
        fingerprint: args.fingerprint.clone(),
        link: args.link.clone(),
        until: args.until,
    };
    append(
        &args.nights,
        &serde_json::to_string(&NightLine::Known(known)).expect("it has a JSON form"),
    )
    .map(|()| Exit::Ok)
}

pub(super) fn page(args: &Page) -> Result<Exit, Error> {
    let history = read(&args.nights)?;
    if history.sorted().0.is_empty() {
        return Err(Error::Usage(
            "the history is empty: add a sweep with `night add` first".to_string(),
        ));
    }
    fs::write(&args.out, history.page(unix_ms())).map_err(Error::io(&args.out))?;
    println!("{}", args.out.display());
    Ok(Exit::Ok)
}
