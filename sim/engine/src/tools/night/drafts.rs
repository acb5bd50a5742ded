//! Writes Markdown drafts of bug reports for failures that are new, or that have returned after
//! being resolved.

use crate::{
    Error,
    artifacts::SavedRun,
    project::{Project, relocate},
    violation::saved_target,
};
use squall_input::internal::atomic;
use squall_report::{
    CommandLine, Finding, FindingStatus, NightlyHistory, escape_line, escape_markdown,
    internal::{BugKey, Cause, details_of, system_of},
};
use std::{
    cmp::Reverse,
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

/// The findings that one draft describes: those of one bug, or a single untested one. The first has the
/// best example.
type Subject<'a> = Vec<&'a Finding<'a>>;

/// Returns the subjects that need an issue, in the order of `findings`.
fn subjects<'a>(findings: &'a [Finding<'a>], history: &NightlyHistory) -> Vec<Subject<'a>> {
    let details = |finding: &Finding<'_>| details_of(history, finding);
    let is_fresh =
        |it: &Finding<'_>| matches!(it.status, FindingStatus::New | FindingStatus::Regressed);
    let open = findings
        .iter()
        .filter(|it| it.known.is_none() && it.status != FindingStatus::Resolved);
    let mut subjects = Vec::<Subject<'a>>::new();
    for finding in open.clone().filter(|it| is_fresh(it)) {
        let own = details(finding);
        let has_issue = open
            .clone()
            .any(|other| match (&own.bug, &details(other).bug) {
                // An earlier nightly run found the bug in another scenario.
                (Some(bug), Some(same)) => bug == same && !is_fresh(other),
                // The issue of a tested bug also covers the untested runs that look like it.
                (None, Some(_)) => other.last.fingerprint == finding.last.fingerprint,
                (_, None) => false,
            });
        if has_issue && own.jump.is_none() {
            continue;
        }
        let is_same = |it: &&mut Subject<'a>| own.bug.is_some() && details(it[0]).bug == own.bug;
        match subjects.iter_mut().find(is_same) {
            Some(subject) => subject.push(finding),
            None => subjects.push(vec![finding]),
        }
    }
    for subject in &mut subjects {
        subject.sort_by_key(|it| {
            (
                it.last.kept.is_none(),
                Reverse(details(it).explanation.len()),
            )
        });
    }
    subjects
}

/// Writes an issue draft into `dir` for each new or regressed bug that is not marked as known.
pub fn write_drafts(
    findings: &[Finding<'_>],
    history: &NightlyHistory,
    dir: &Path,
) -> Result<Drafts, Error> {
    let (subjects, mut names, mut files) =
        (subjects(findings, history), BTreeSet::new(), Vec::new());
    for subject in subjects.iter().take(MAX_DRAFTS) {
        let (finding, others) = (subject[0], &subject[1..]);
        let id = details_of(history, finding).bug.as_ref().map(BugKey::id);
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

/// `others` are the findings of the same bug in other scenarios.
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
    let details = details_of(history, finding);
    let origin = match (status, &details.jump) {
        (_, Some(jump)) => format!("Its rate is new: {}", escape_markdown(jump)),
        (FindingStatus::Regressed, None) => format!(
            "This failure first appeared at commit {}, was resolved, and has returned.",
            escape_markdown(short_commit(&first.commit))
        ),
        _ => "It is new.".to_string(),
    };
    let system = system_of(history, finding).map(|it| format!(" on {}", escape_markdown(it)));
    let cause = details.bug.as_ref().and_then(|bug| bug.signature.as_ref());
    let cause = cause
        .filter(|it| it.is_informative())
        .map(|it| format!(": {}", escape_markdown(&it.headline())));
    let mut text = format!(
        "# {} in {}{}{}\n\n{}\nThis failure occurred in {} of {runs} runs at commit {}. It has \
         occurred {count} times across all recorded sweeps. {origin}\n\n",
        escape_markdown(&last.fingerprint),
        escape_markdown(&last.scenario),
        system.unwrap_or_default(),
        cause.unwrap_or_default(),
        code_block("", &escape_line(&last.why)),
        last.count,
        escape_markdown(short_commit(&night.commit))
    );
    if !others.is_empty() {
        let places = others
            .iter()
            .map(|it| format!("{} ({})", it.last.scenario, it.last.count));
        let places = escape_markdown(&Vec::from_iter(places).join(", "));
        text.push_str(&format!("It also failed runs of {places}.\n\n"));
    }
    if let Some(bug) = &details.bug {
        let (id, lines) = (
            escape_markdown(&bug.id()),
            code_block("", &details.explanation),
        );
        text.push_str(&format!(
            "The bug's id is {id}. Experiments show its cause:\n\n{lines}\n"
        ));
    }
    // The commit may belong to Squall or to the user's project, so the draft does not check it out.
    let build = Project::building(CommandLine::program())
        .map_or(String::new(), |project| format!("{}\n", project.build));
    let rerun = code_block("sh", &format!("{build}{}", history.command(finding)));
    text.push_str(&format!(
        "To reproduce it at commit {}:\n\n{rerun}\n",
        escape_markdown(&night.commit)
    ));
    let Some(saved) = last
        .kept
        .as_ref()
        .map(|dir| SavedRun::new(relocate(dir.as_ref())))
    else {
        return text;
    };
    // The run that has only the needed faults, or else the whole run.
    let reduced = Some(SavedRun::new(saved.dir().join(Cause::DIR)));
    let reduced = reduced.filter(|it| details.bug.is_some() && it.plan_path().exists());
    let smallest = reduced.as_ref().unwrap_or(&saved);
    // A single replay cannot show that two runs differ.
    if !last.fingerprint.starts_with("harness/non-deterministic") {
        let replay = smallest
            .replay_command()
            .with_system_of(&history.command(finding));
        text.push_str(&format!(
            "To replay the saved run:\n\n{}\n",
            code_block("sh", &replay.to_string())
        ));
    }
    if !matches!(saved_target(&saved.plan_path()), Ok(None)) {
        text.push_str("If this run also has a known failure, its timeline may show that one.\n\n");
    }
    let read = |path: PathBuf| fs::read_to_string(path).ok();
    let plan = read(saved.shrunk_plan_path()).or_else(|| read(smallest.plan_path()));
    let timeline = read(saved.shrunk_run().story_path())
        .or_else(|| read(smallest.story_path()))
        .or_else(|| read(saved.dir().join("timeline.txt")));
    for (heading, language, excerpt) in [("The plan", "yaml", plan), ("The run", "", timeline)] {
        if let Some(excerpt) = excerpt {
            text.push_str(&format!(
                "{heading}:\n\n{}\n",
                code_block(language, &excerpt)
            ));
        }
    }
    text
}
