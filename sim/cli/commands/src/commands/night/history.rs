//! `squall night add`, `mark-known` and `page`: maintain the history of nightly runs.

use crate::terminal::show;
use squall_engine::{
    Error, Exit,
    clock::unix_ms,
    known,
    night::{self, MAX_DRAFTS, NightWarning, escape_line, short_commit},
};
use squall_report::{Finding, KnownFailure, KnownIssue, NightlyHistory, NightlyRun};
use std::{cell::Cell, path::PathBuf};
use tabled::{builder::Builder, settings::Style};

#[derive(clap::Args)]
pub(super) struct AddArgs {
    /// The result directories to add, written by `squall sweep` or `squall merge`
    #[arg(default_value = "reports/latest")]
    sweeps: Vec<PathBuf>,
    /// The file that stores the history of nightly runs
    #[arg(
        long,
        alias = "history",
        value_name = "FILE",
        default_value = "nights.jsonl"
    )]
    nights: PathBuf,
    /// The commit that was tested [default: the commit checked out in the current directory, or
    /// else the one in the sweep's records]
    #[arg(long, value_name = "COMMIT")]
    commit: Option<String>,
    /// Write issue drafts for up to ten new or regressed findings into this directory
    #[arg(long, value_name = "DIR")]
    issues: Option<PathBuf>,
    /// Exit with 0 even if there are open findings or a sweep is incomplete. Errors still give a
    /// nonzero code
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
    /// Cover only runs of this scenario; can be repeated
    #[arg(long, value_name = "NAME")]
    scenario: Vec<String>,
    /// Cover only violations whose reason contains this text; can be repeated
    #[arg(long, value_name = "TEXT")]
    witness: Vec<String>,
    /// Add no entry for the violations that, according to nights.jsonl, follow this one in the same
    /// runs
    #[arg(long)]
    only: bool,
    /// The list to add the entry to
    #[arg(long, value_name = "FILE", default_value = known::DEFAULT_FILE)]
    known_failures: PathBuf,
    /// Add a mark to this history of nightly runs instead
    #[arg(long, alias = "history", value_name = "FILE")]
    #[arg(conflicts_with_all = ["scenario", "witness", "known_failures"])]
    nights: Option<PathBuf>,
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

fn parse_end_of_day(text: &str) -> Result<u64, String> {
    known::parse_end_of_day(text)
        .ok_or_else(|| format!("`{text}` is not a date such as 2027-01-31"))
}

pub(super) fn add(args: &AddArgs, warn: &dyn Fn(NightWarning)) -> Result<Exit, Error> {
    let is_incomplete = Cell::new(false);
    let warn = |warning| {
        if matches!(warning, NightWarning::Incomplete { .. }) {
            is_incomplete.set(true);
        }
        warn(warning)
    };
    let history = night::add_sweeps(&args.nights, &args.sweeps, args.commit.as_deref(), &warn)?;
    let (nights, known) = history.sorted();
    let findings = history.findings(&nights, &known, unix_ms());
    show(&findings_table(&history, &findings, &nights));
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
    Ok(if args.exit_zero {
        Exit::Ok
    } else if findings.iter().any(is_open) {
        Exit::Violation
    } else if is_incomplete.get() {
        Exit::Inconclusive
    } else {
        Exit::Ok
    })
}

/// Renders the findings, followed by a summary of the latest nightly run.
fn findings_table(
    history: &NightlyHistory,
    findings: &[Finding<'_>],
    nights: &[NightlyRun],
) -> String {
    let summary = nights.last().map_or(String::new(), |night| {
        let runs: u64 = night.scenarios.values().map(|scenario| scenario.runs).sum();
        let (count, commit) = (nights.len(), escape_line(short_commit(&night.commit)));
        let state = history.missing(night).map_or("", |_| ", INCOMPLETE");
        format!("night {count} of {count}, commit {commit}: {runs} runs{state}")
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
    let (fingerprint, link, until) = (args.fingerprint.clone(), args.link.clone(), args.until);
    if until < unix_ms() {
        eprintln!("warning: --until is in the past, so the failure still fails sweeps");
    }
    if let Some(history) = &args.nights {
        night::mark_known(
            history,
            KnownIssue {
                fingerprint,
                link,
                until,
            },
            warn,
        )?;
        return Ok(Exit::Ok);
    }
    let mut entry = KnownFailure::default();
    (entry.fingerprints, entry.link, entry.until) = (vec![fingerprint], link, until);
    (entry.scenarios, entry.witnesses) = (args.scenario.clone(), args.witness.clone());
    if let Some(added) = night::add_known_failure(&args.known_failures, &entry, !args.only, warn)? {
        eprintln!(
            "note: added a second entry for {}, which followed this failure in the same runs. \
             Delete it if that is a separate bug",
            escape_line(&added.fingerprints.join(", "))
        );
    }
    println!("{}", args.known_failures.display());
    Ok(Exit::Ok)
}

pub(super) fn page(args: &PageArgs, warn: &dyn Fn(NightWarning)) -> Result<Exit, Error> {
    night::write_page(&args.histories, &args.out, warn)?;
    println!("{}", args.out.display());
    Ok(Exit::Ok)
}
