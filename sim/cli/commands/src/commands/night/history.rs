//! `squall night add`, `mark-known` and `page`: maintain the history of nightly runs.

use crate::terminal::show;
use squall_engine::{
    Error, Exit,
    clock::unix_ms,
    night::{self, MAX_DRAFTS, NightWarning, escape_line, short_commit},
};
use squall_report::{Finding, KnownIssue, NightlyRun, findings};
use std::path::PathBuf;
use tabled::{builder::Builder, settings::Style};

#[derive(clap::Args)]
pub(super) struct AddArgs {
    /// The result directories to add, written by `squall sweep` or `squall merge`
    #[arg(default_value = "reports/latest")]
    sweeps: Vec<PathBuf>,
    /// The file that stores the history of nightly runs
    #[arg(
        long,
        alias = "nights",
        value_name = "FILE",
        default_value = "nights.jsonl"
    )]
    history: PathBuf,
    /// The commit that was tested [default: the commit checked out in the current directory, or
    /// else the one in the sweep's records]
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
pub(super) struct MarkKnownArgs {
    /// The fingerprint that identifies the failure, such as liveness/not-served
    fingerprint: String,
    /// The issue that tracks the finding
    #[arg(long)]
    link: String,
    /// The last day on which the finding counts as known, such as 2027-01-31
    #[arg(long, value_name = "DATE", value_parser = parse_end_of_day)]
    until: u64,
    /// The file that stores the history of nightly runs
    #[arg(
        long,
        alias = "nights",
        value_name = "FILE",
        default_value = "nights.jsonl"
    )]
    history: PathBuf,
}

#[derive(clap::Args)]
pub(super) struct PageArgs {
    /// The files that store the histories of nightly runs to render
    #[arg(default_value = "nights.jsonl")]
    histories: Vec<PathBuf>,
    /// The HTML file to write
    #[arg(long, value_name = "FILE", default_value = "nights.html")]
    out: PathBuf,
}

/// Parses a date, and returns its last second in UTC as milliseconds since the Unix epoch.
fn parse_end_of_day(text: &str) -> Result<u64, String> {
    chrono::NaiveDate::parse_from_str(text, "%Y-%m-%d")
        .ok()
        .and_then(|day| day.and_hms_opt(23, 59, 59))
        .and_then(|end| u64::try_from(end.and_utc().timestamp_millis()).ok())
        .ok_or_else(|| format!("`{text}` is not a date such as 2027-01-31"))
}

pub(super) fn add(args: &AddArgs, warn: &dyn Fn(NightWarning)) -> Result<Exit, Error> {
    let history = night::add_sweeps(&args.history, &args.sweeps, args.commit.as_deref(), warn)?;
    let (nights, known) = history.sorted();
    let findings = findings(&nights, &known, unix_ms());
    show(&findings_table(&findings, &nights));
    if let Some(dir) = &args.issues {
        let drafts = night::write_drafts(&findings, &history, dir)?;
        for path in &drafts.files {
            println!("{}", path.display());
        }
        if let skipped @ 1.. = drafts.skipped {
            eprintln!(
                "note: no issue draft was written for {skipped} findings, because the limit is \
                 {MAX_DRAFTS} drafts"
            );
        }
    }
    let is_open = |finding: &Finding<'_>| finding.status.is_seen() && finding.known.is_none();
    let fails = findings.iter().any(is_open) && !args.exit_zero;
    Ok(if fails { Exit::Violation } else { Exit::Ok })
}

/// Renders the findings, followed by a summary of the latest nightly run.
fn findings_table(findings: &[Finding<'_>], nights: &[NightlyRun]) -> String {
    let summary = nights.last().map_or(String::new(), |night| {
        let runs: u64 = night.scenarios.values().map(|scenario| scenario.runs).sum();
        let (count, commit) = (nights.len(), escape_line(short_commit(&night.commit)));
        format!("night {count} of {count}, commit {commit}: {runs} runs")
    });
    if findings.is_empty() {
        return format!("{summary}, no findings so far\n");
    }
    let mut table = Builder::default();
    table.push_record(["finding", "scenario", "status", "runs", "since", "known"]);
    for finding in findings {
        let (first_night, _) = finding.nights;
        let row = [
            finding.last.fingerprint.as_str(),
            &finding.last.scenario,
            finding.status.as_str(),
            &finding.count.to_string(),
            short_commit(&first_night.commit),
            finding.known.map_or("", |known| &known.link),
        ];
        table.push_record(row.map(escape_line));
    }
    format!("{}\n\n{summary}\n", table.build().with(Style::blank()))
}

pub(super) fn mark_known(args: &MarkKnownArgs, warn: &dyn Fn(NightWarning)) -> Result<Exit, Error> {
    let known = KnownIssue {
        fingerprint: args.fingerprint.clone(),
        link: args.link.clone(),
        until: args.until,
    };
    night::mark_known(&args.history, known, warn)?;
    Ok(Exit::Ok)
}

pub(super) fn page(args: &PageArgs, warn: &dyn Fn(NightWarning)) -> Result<Exit, Error> {
    night::write_page(&args.histories, &args.out, warn)?;
    println!("{}", args.out.display());
    Ok(Exit::Ok)
}
