//! `squall night add`, `mark-known` and `page`: maintain the history of nightly runs.

use crate::terminal::show;
use squall_engine::{
    Error, Exit,
    clock::unix_ms,
    known,
    night::{self, MAX_DRAFTS, MarkRequest, NightWarning, escape_line, mark_failure, short_commit},
};
use squall_report::{BugKey, Finding, KnownFailure, Marking, NightlyHistory, NightlyRun, bug_rows};
use std::{cell::Cell, collections::BTreeSet, path::PathBuf};
use tabled::{builder::Builder, settings::Style};

#[derive(clap::Args)]
pub(super) struct AddArgs {
    /// The result directories to add, written by `squall sweep` or `squall merge`
    #[arg(default_value = "reports/latest")]
    sweeps: Vec<PathBuf>,
    /// The file that stores the history of nightly runs
    #[arg(long, value_name = "FILE", default_value = "nights.jsonl")]
    nights: PathBuf,
    /// The commit that was tested [default: the commit checked out in the current directory, or
    /// else the one in the sweep's records]
    #[arg(long, value_name = "COMMIT")]
    commit: Option<String>,
    /// Write issue drafts for up to ten new or regressed bugs into this directory
    #[arg(long, value_name = "DIR")]
    issues: Option<PathBuf>,
    /// Exit with 0 even if there are open findings or a sweep is incomplete. Errors still give a
    /// nonzero code
    #[arg(long)]
    exit_zero: bool,
}

#[derive(clap::Args)]
pub(super) struct MarkKnownArgs {
    /// The id of a bug, or a fingerprint such as liveness/not-served, which selects each of its
    /// bugs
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
    /// Add no entry for the violations and undecided checks that come with this failure in the same
    /// runs
    #[arg(long)]
    only: bool,
    /// Cover every failure with the fingerprint, whatever its cause
    #[arg(long)]
    any_cause: bool,
    /// The directory whose latest sweep, besides nights.jsonl, shows the failure's cause and rate
    #[arg(long, value_name = "DIR", default_value = "reports")]
    reports: PathBuf,
    /// The list to add the entry to
    #[arg(long, value_name = "FILE", default_value = known::DEFAULT_FILE)]
    known_failures: PathBuf,
    /// Add a mark to this history of nightly runs instead
    #[arg(long, value_name = "FILE")]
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
        if matches!(
            warning,
            NightWarning::Incomplete { .. } | NightWarning::Untested { .. }
        ) {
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

/// Renders a row for each bug, followed by a summary of the latest nightly run.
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
    let rows = bug_rows(history, nights, findings);
    let bugs = BTreeSet::from_iter(rows.iter().filter_map(|row| row.bug));
    let mut table = Builder::default();
    table.push_record([
        "finding", "bug", "scenario", "status", "runs", "since", "known",
    ]);
    for row in &rows {
        let finding = &row.finding;
        let (first_night, _) = finding.nights;
        let row = [
            finding.last.fingerprint.as_str(),
            &row.bug.map_or("untested".to_string(), BugKey::id),
            &row.describe_scenarios(),
            finding.status.as_str(),
            &finding.count.to_string(),
            short_commit(&first_night.commit),
            finding.known.map_or("", |known| &known.link),
        ];
        table.push_record(row.map(escape_line));
    }
    if bugs.is_empty() {
        table.remove_column(1);
    }
    let jumps = findings
        .iter()
        .filter(|it| it.status.is_seen())
        .filter_map(|it| {
            let jump = it.last.jump.as_ref()?;
            Some(format!("{}: {jump}", it.last.scenario))
        });
    let notes = bugs.into_iter().map(describe).chain(jumps);
    let mut notes = String::from_iter(notes.map(|line| escape_line(&line) + "\n"));
    notes.extend((!notes.is_empty()).then_some('\n'));
    format!(
        "{}\n\n{notes}{summary}\n",
        table.build().with(Style::blank())
    )
}

/// Returns a bug's id and its cause.
fn describe(bug: &BugKey) -> String {
    let cause = bug.signature.as_ref().map(|it| it.headline());
    format!("{}: {}", bug.id(), cause.unwrap_or_default())
}

pub(super) fn mark_known(args: &MarkKnownArgs, warn: &dyn Fn(NightWarning)) -> Result<Exit, Error> {
    if args.until < unix_ms() {
        eprintln!("warning: --until is in the past, so the failure still fails sweeps");
    }
    let mut template = KnownFailure::default();
    (template.link, template.until) = (args.link.clone(), args.until);
    (template.scenarios, template.witnesses) = (args.scenario.clone(), args.witness.clone());
    let request = MarkRequest {
        name: &args.fingerprint,
        template,
        is_wide: args.any_cause,
        with_consequences: !args.only,
        list: &args.known_failures,
        nights: args.nights.as_deref(),
        reports: &args.reports,
    };
    for remark in remarks(&mark_failure(&request, warn)?, args) {
        eprintln!("{}", escape_line(&remark));
    }
    if args.nights.is_none() {
        println!("{}", args.known_failures.display());
    }
    Ok(Exit::Ok)
}

/// Describes the scenarios and the severity to which `entry` is limited.
fn limits(entry: &KnownFailure) -> String {
    let mut limits = Vec::new();
    if !entry.scenarios.is_empty() {
        limits.push(format!(
            "only the scenario {}",
            entry.scenarios.join(" or ")
        ));
    }
    limits.extend(
        entry
            .severity
            .map(|worst| format!("nothing worse than a {}", worst.name())),
    );
    if limits.is_empty() {
        return String::new();
    }
    format!(". The entry covers {}", limits.join(", and "))
}

/// Describes what the new entries cover.
fn remarks(marking: &Marking, args: &MarkKnownArgs) -> Vec<String> {
    let mut lines = Vec::from_iter(marking.entries.iter().filter_map(|entry| match entry.bug() {
        Some(bug) => Some(format!("note: marked the bug {}{}", describe(bug), limits(entry))),
        None if args.any_cause || !args.witness.is_empty() => None,
        None => Some(format!(
            "warning: no tested cause is recorded for {}, so the entry also covers any new bug with \
             that fingerprint",
            entry.fingerprints.join(", ")
        )),
    }));
    if let untested @ 1.. = marking.untested {
        lines.push(format!(
            "note: the cause of {untested} of the failed runs was not tested. The next sweep tests \
             whether they have a known one"
        ));
    }
    lines.extend(marking.consequences.iter().map(|entry| {
        format!(
            "note: added a second entry for {}, which came with this failure in the same runs. \
             Delete it if that is a separate bug",
            entry.fingerprints.join(", ")
        )
    }));
    lines
}

pub(super) fn page(args: &PageArgs, warn: &dyn Fn(NightWarning)) -> Result<Exit, Error> {
    night::write_page(&args.histories, &args.out, warn)?;
    println!("{}", args.out.display());
    Ok(Exit::Ok)
}
