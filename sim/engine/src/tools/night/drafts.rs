//! Writes Markdown drafts of bug reports for failures that are new, or that have returned after
//! being resolved.

use crate::{
    Error,
    artifacts::SavedRun,
    project::{Project, relocate},
    violation::saved_target,
};
use squall_input::atomic;
use squall_report::{
    BugKey, BugRow, Cause, CommandLine, Finding, FindingStatus, NightlyHistory, bug_rows,
    escape_line, escape_markdown, system_of,
};
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

/// The maximum number of issue drafts that [`write_drafts`] writes.
pub const MAX_DRAFTS: usize = 10;

/// The maximum number of lines in one code block of an issue draft.
const MAX_EXCERPT_LINES: usize = 120;

/// Abbreviates a commit hash.
pub fn short_commit(commit: &str) -> &str {
    commit.get(..10).unwrap_or(commit)
}

/// The issue drafts that [`write_drafts`] wrote, and the number that it skipped.
#[derive(Debug)]
pub struct Drafts {
    /// The files that were written.
    pub files: Vec<PathBuf>,
    /// The number of findings for which no draft was written because [`MAX_DRAFTS`] was reached.
    pub skipped: usize,
}

/// Returns whether the bug of `row` needs an issue. `rows` are all bugs.
fn needs_issue(row: &BugRow<'_>, rows: &[BugRow<'_>]) -> bool {
    let finding = &row.finding;
    let last = finding.last;
    // The issue of a tested bug also covers the untested runs that may have it.
    let covers = |other: &BugRow<'_>| {
        other.bug.is_some()
            && other.finding.last.fingerprint == finding.last.fingerprint
            && other.finding.known.is_none()
            && other.finding.status != FindingStatus::Resolved
    };
    let is_own = row.bug.is_some() || last.is_distinct || last.jump.is_some();
    matches!(
        finding.status,
        FindingStatus::New | FindingStatus::Regressed
    ) && finding.known.is_none()
        && (is_own || !rows.iter().any(covers))
}

/// Writes an issue draft into `dir` for each new or regressed bug that is not marked as known.
pub fn write_drafts(
    findings: &[Finding<'_>],
    history: &NightlyHistory,
    dir: &Path,
) -> Result<Drafts, Error> {
    let (nights, _) = history.sorted();
    let rows = bug_rows(history, &nights, findings);
    let subjects = Vec::from_iter(rows.iter().filter(|row| needs_issue(row, &rows)));
    let mut names = BTreeSet::new();
    let mut files = Vec::new();
    for row in subjects.iter().take(MAX_DRAFTS) {
        let finding = &row.finding;
        let id = row.bug.map(BugKey::id);
        let others = row.members[1..].iter().map(|index| &findings[*index]);
        let others = &Vec::from_iter(others.filter(|other| other.status.is_seen()));
        fs::create_dir_all(dir).map_err(Error::io(dir))?;
        let slug = |text: &str| {
            text.chars()
                .take(100)
                .map(|c| if c.is_ascii_alphanumeric() { c } else { '-' })
                .collect::<String>()
        };
        let mut name = format!(
            "{}-{}",
            slug(&finding.last.scenario),
            slug(id.as_ref().unwrap_or(&finding.last.fingerprint))
        );
        while !names.insert(name.clone()) {
            name.push('+');
        }
        let path = dir.join(format!("{name}.md"));
        atomic::write(&path, render_draft(finding, others, history)).map_err(Error::io(&path))?;
        files.push(path);
    }
    let skipped = subjects.len().saturating_sub(MAX_DRAFTS);
    Ok(Drafts { files, skipped })
}

/// Wraps `text` in a Markdown code block whose fence the text cannot close. Lines that a CI runner
/// would interpret as a `::command` are prefixed to disable them.
fn code_block(language: &str, text: &str) -> String {
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat((longest + 1).max(3));
    let line = |line: &str| {
        if line.trim_start().starts_with("::") {
            format!("| {}", escape_line(line))
        } else {
            escape_line(line)
        }
    };
    let lines: Vec<String> = text.lines().take(MAX_EXCERPT_LINES).map(line).collect();
    let more = if text.lines().count() > MAX_EXCERPT_LINES {
        "\n(truncated)"
    } else {
        ""
    };
    format!("{fence}{language}\n{}{more}\n{fence}\n", lines.join("\n"))
}

/// `others` are the further findings of the same bug.
fn render_draft(
    finding: &Finding<'_>,
    others: &[&Finding<'_>],
    history: &NightlyHistory,
) -> String {
    let Finding {
        status,
        last,
        nights: (first, night),
        count,
        ..
    } = finding;
    let runs = night
        .scenarios
        .get(&last.scenario)
        .map_or(0, |scenario| scenario.runs);
    let origin = match (status, &last.jump) {
        (_, Some(jump)) => format!("Its rate is new: {}", escape_markdown(jump)),
        (FindingStatus::Regressed, None) => format!(
            "This failure first appeared at commit {}, was resolved, and has returned.",
            escape_markdown(short_commit(&first.commit))
        ),
        _ => "It is new.".to_string(),
    };
    let system = system_of(history, finding).map(|label| format!(" on {}", escape_markdown(label)));
    let cause = last.bug.as_ref().and_then(|bug| bug.signature.as_ref());
    let cause = cause
        .filter(|signature| signature.is_informative())
        .map(|signature| format!(": {}", escape_markdown(&signature.headline())));
    let mut text = format!(
        "# {} in {}{}{}\n\n{}\nThis failure occurred in {} of {runs} runs at commit {}. It has \
         occurred {count} times across all recorded sweeps. {origin}\n\n",
        escape_markdown(&last.fingerprint),
        escape_markdown(&last.scenario),
        system.unwrap_or_default(),
        cause.unwrap_or_default(),
        code_block(
            "",
            &escape_line(last.reduced_why.as_ref().unwrap_or(&last.why))
        ),
        last.count,
        escape_markdown(short_commit(&night.commit))
    );
    if !others.is_empty() {
        let places = others.iter().map(|Finding { last: other, .. }| {
            if other.fingerprint == last.fingerprint {
                format!("{} ({})", other.scenario, other.count)
            } else {
                format!(
                    "{} ({}, as {})",
                    other.scenario, other.count, other.fingerprint
                )
            }
        });
        let places = escape_markdown(&Vec::from_iter(places).join(", "));
        text.push_str(&format!("It also failed runs of {places}.\n\n"));
    }
    if let Some(bug) = &last.bug {
        let id = escape_markdown(&bug.id());
        let lines = code_block("", &last.explanation);
        text.push_str(&format!(
            "The bug's id is {id}. Experiments show its cause:\n\n{lines}\n"
        ));
    }
    // The commit may belong to Squall or to the user's project, so the draft does not check it out.
    let build = Project::building(CommandLine::program())
        .map_or(String::new(), |project| format!("{}\n", project.build));
    let rerun = code_block("sh", &format!("{build}{}", history.command(finding)));
    let commit = escape_markdown(&night.commit);
    let Some(saved) = last
        .kept
        .as_ref()
        .map(|dir| SavedRun::new(relocate(dir.as_ref())))
    else {
        return text + &format!("To reproduce it at commit {commit}:\n\n{rerun}\n");
    };
    // Earlier releases did not store the name, and a history is untrusted.
    let name = last
        .reduced_run
        .as_deref()
        .or(last.bug.as_ref().map(|_| Cause::DIR));
    let name = name.filter(|name| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-'));
    let reduced = name.map(|dir| SavedRun::new(saved.dir().join(dir)));
    let reduced = reduced.filter(|run| run.plan_path().exists());
    let shown = reduced.as_ref().unwrap_or(&saved);
    // A single replay cannot show that two runs differ.
    if !last.fingerprint.starts_with("harness/non-deterministic") {
        let replay = shown
            .replay_command()
            .with_system_of(&history.command(finding));
        text += &format!(
            "To replay the saved run:\n\n{}\n",
            code_block("sh", &replay.to_string())
        );
    }
    text += &match reduced {
        Some(_) => format!("That run was reduced from this one, at commit {commit}:\n\n{rerun}\n"),
        None => format!("To reproduce it at commit {commit}:\n\n{rerun}\n"),
    };
    if !matches!(saved_target(&saved.plan_path()), Ok(None)) {
        text.push_str("If this run also has a known failure, its timeline may show that one.\n\n");
    }
    let read = |path: PathBuf| fs::read_to_string(path).ok();
    let mut plan = read(shown.plan_path());
    let mut smaller = read(saved.shrunk_plan_path());
    if shown.dir() == saved.shrunk_run().dir() {
        plan = smaller.take().or(plan);
    }
    // Only the main violation of a run is shrunk.
    smaller.take_if(|_| last.is_secondary);
    let timeline = read(shown.story_path()).or_else(|| read(shown.dir().join("timeline.txt")));
    for (heading, language, excerpt) in [
        ("The plan", "yaml", plan),
        ("The run", "", timeline),
        (
            "A shrunk plan, whose run differs from this one",
            "yaml",
            smaller,
        ),
    ] {
        if let Some(excerpt) = excerpt {
            text += &format!("{heading}:\n\n{}\n", code_block(language, &excerpt));
        }
    }
    text
}
