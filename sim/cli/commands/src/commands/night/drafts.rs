//! Writes issue drafts, in Markdown, for new and regressed findings.

use squall_engine::{Error, project::Project};
use squall_report::{CommandLine, Finding, NightHistory, Status};
use std::{collections::BTreeSet, fs, path::Path};

/// The largest number of drafts for one night.
const DRAFTS_MAX: usize = 10;

/// The largest number of lines in one excerpt.
const LINES_MAX: usize = 120;

/// Abbreviates a commit hash.
pub(super) fn short(commit: &str) -> &str {
    commit.get(..10).unwrap_or(commit)
}

/// Returns `text` on one line, with control characters and changes of text direction written as escapes.
pub(super) fn escaped(text: &str) -> String {
    let is_unsafe =
        |c: char| c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    text.chars()
        .map(|c| {
            if is_unsafe(c) {
                c.escape_default().to_string()
            } else {
                c.to_string()
            }
        })
        .collect()
}

/// Returns `text` on one line that has no effect as Markdown or HTML.
fn inline(text: &str) -> String {
    escaped(text)
        .chars()
        .map(|c| {
            if "\\`*_[]<>&#!|~@".contains(c) {
                format!("\\{c}")
            } else {
                c.to_string()
            }
        })
        .collect()
}

/// Writes the drafts into `dir` and prints their paths.
pub(super) fn draft(
    findings: &[Finding<'_>],
    history: &NightHistory,
    dir: &Path,
) -> Result<(), Error> {
    let needs_issue = |finding: &&Finding<'_>| {
        matches!(finding.status, Status::New | Status::Regressed) && finding.known.is_none()
    };
    let mut names = BTreeSet::new();
    for finding in findings.iter().filter(needs_issue).take(DRAFTS_MAX) {
        fs::create_dir_all(dir).map_err(Error::io(dir))?;
        let plain = |text: &str| {
            text.chars()
                .take(100)
                .map(|c| if c.is_ascii_alphanumeric() { c } else { '-' })
                .collect::<String>()
        };
        let mut name = format!(
            "{}-{}",
            plain(&finding.last.scenario),
            plain(&finding.last.fingerprint)
        );
        while !names.insert(name.clone()) {
            name.push('+');
        }
        let path = dir.join(format!("{name}.md"));
        fs::write(&path, issue(finding, history)).map_err(Error::io(&path))?;
        println!("{}", path.display());
    }
    let skipped = findings
        .iter()
        .filter(needs_issue)
        .count()
        .saturating_sub(DRAFTS_MAX);
    if skipped > 0 {
        eprintln!("note: {skipped} more findings have no draft; the limit is {DRAFTS_MAX}");
    }
    Ok(())
}

/// Returns a code block that `text` cannot end. No line of it can be taken for a CI runner's `::command`.
fn fenced(kind: &str, text: &str) -> String {
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat((longest + 1).max(3));
    let line = |line: &str| {
        if line.trim_start().starts_with("::") {
            format!("| {}", escaped(line))
        } else {
            escaped(line)
        }
    };
    let lines: Vec<String> = text.lines().take(LINES_MAX).map(line).collect();
    let more = if text.lines().count() > LINES_MAX {
        "\n(truncated)"
    } else {
        ""
    };
    format!("{fence}{kind}\n{}{more}\n{fence}\n", lines.join("\n"))
}

fn issue(finding: &Finding<'_>, history: &NightHistory) -> String {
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
        .map_or(0, |ran| ran.runs);
    let since = match status {
        Status::Regressed => format!(
            "It first appeared at commit {}, was resolved, and has returned.",
            inline(short(&first.commit))
        ),
        _ => "It is new.".to_string(),
    };
    let mut text = format!(
        "# {} in {}\n\n{}\nIn {} of {runs} runs at commit {}; {count} in total. {since}\n\n",
        inline(&last.fingerprint),
        inline(&last.scenario),
        fenced("", &escaped(&last.why)),
        last.count,
        inline(short(&night.commit))
    );
    // The commit may be one of Squall or of the user's project, so the draft does not try to check it out.
    let build = Project::building(CommandLine::program())
        .map_or(String::new(), |project| format!("{}\n", project.build));
    let rerun = fenced("sh", &format!("{build}{}", history.command(finding)));
    text.push_str(&format!(
        "To reproduce it at commit {}:\n\n{rerun}\n",
        inline(&night.commit)
    ));
    let Some(kept) = last.kept.as_deref().map(Path::new) else {
        return text;
    };
    // A single replay cannot show that two runs differ.
    if !last.fingerprint.starts_with("harness/non-deterministic") {
        text.push_str(&format!(
            "To replay the saved run:\n\n{}\n",
            fenced("sh", &CommandLine::replay(kept).to_string())
        ));
    }
    let plan = ["plan.min.yaml", "plan.yaml"]
        .into_iter()
        .find_map(|name| fs::read_to_string(kept.join(name)).ok());
    let timeline = ["small/story.txt", "story.txt", "timeline.txt"]
        .into_iter()
        .find_map(|name| fs::read_to_string(kept.join(name)).ok());
    for (what, kind, found) in [("The plan", "yaml", plan), ("The run", "", timeline)] {
        if let Some(found) = found {
            text.push_str(&format!("{what}:\n\n{}\n", fenced(kind, &found)));
        }
    }
    text
}
