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
    internal::system_of,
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

/// Writes an issue draft into `dir` for each new or regressed finding that is not marked as known.
pub fn write_drafts(
    findings: &[Finding<'_>],
    history: &NightlyHistory,
    dir: &Path,
) -> Result<Drafts, Error> {
    let needs_issue = |finding: &&Finding<'_>| {
        matches!(
            finding.status,
            FindingStatus::New | FindingStatus::Regressed
        ) && finding.known.is_none()
    };
    let (mut names, mut files) = (BTreeSet::new(), Vec::new());
    for finding in findings.iter().filter(needs_issue).take(MAX_DRAFTS) {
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
            slug(&finding.last.fingerprint)
        );
        while !names.insert(name.clone()) {
            name.push('+');
        }
        let path = dir.join(format!("{name}.md"));
        atomic::write(&path, render_draft(finding, history)).map_err(Error::io(&path))?;
        files.push(path);
    }
    let skipped = findings
        .iter()
        .filter(needs_issue)
        .count()
        .saturating_sub(MAX_DRAFTS);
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

fn render_draft(finding: &Finding<'_>, history: &NightlyHistory) -> String {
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
    let origin = match status {
        FindingStatus::Regressed => format!(
            "This failure first appeared at commit {}, was resolved, and has returned.",
            escape_markdown(short_commit(&first.commit))
        ),
        _ => "It is new.".to_string(),
    };
    let system = system_of(history, finding).map(|it| format!(" on {}", escape_markdown(it)));
    let mut text = format!(
        "# {} in {}{}\n\n{}\nThis failure occurred in {} of {runs} runs at commit {}. It has \
         occurred {count} times across all recorded sweeps. {origin}\n\n",
        escape_markdown(&last.fingerprint),
        escape_markdown(&last.scenario),
        system.unwrap_or_default(),
        code_block("", &escape_line(&last.why)),
        last.count,
        escape_markdown(short_commit(&night.commit))
    );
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
    // A single replay cannot show that two runs differ.
    if !last.fingerprint.starts_with("harness/non-deterministic") {
        let replay = saved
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
    let plan = read(saved.shrunk_plan_path()).or_else(|| read(saved.plan_path()));
    let timeline = read(saved.shrunk_run().story_path())
        .or_else(|| read(saved.story_path()))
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
