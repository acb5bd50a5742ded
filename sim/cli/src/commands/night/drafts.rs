//! Issues for findings that are new or back: somebody reads them before they are sent.

use crate::failure::Failure;
use squall_report::{Finding, Status};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Nobody reads more at once.
const DRAFTS_MAX: usize = 10;

/// Of the pictures in it, so many lines.
const LINES_MAX: usize = 120;

/// So much of a commit tells it from others.
pub(super) fn short(commit: &str) -> &str {
    commit.get(..10).unwrap_or(commit)
}

/// Writes an issue for each, and says where.
pub(super) fn draft(findings: &[Finding<'_>], dir: &Path) -> Result<Vec<PathBuf>, Failure> {
    let is_news = |finding: &&Finding<'_>| matches!(finding.status, Status::New | Status::Regressed) && finding.known.is_none();
    let mut written = vec![];
    for finding in findings.iter().filter(is_news).take(DRAFTS_MAX) {
        fs::create_dir_all(dir).map_err(Failure::io(dir))?;
        let plain = |text: &str| text.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '-' }).collect::<String>();
        let path = dir.join(format!("{}-{}.md", plain(&finding.last.scenario), plain(&finding.last.fingerprint)));
        fs::write(&path, issue(finding)).map_err(Failure::io(&path))?;
        written.push(path);
    }
    Ok(written)
}

/// Text between fences that nothing in it can end.
fn fenced(kind: &str, text: &str) -> String {
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat((longest + 1).max(3));
    let lines: Vec<&str> = text.lines().take(LINES_MAX).collect();
    let more = if text.lines().count() > LINES_MAX { "\n(and more)" } else { "" };
    format!("{fence}{kind}\n{}{more}\n{fence}\n", lines.join("\n"))
}

fn issue(finding: &Finding<'_>) -> String {
    let Finding { status, last, nights: (first, night), count, .. } = finding;
    let program = squall_report::program();
    let runs = night.scenarios.get(&last.scenario).map_or(0, |ran| ran.runs);
    let since = match status {
        Status::Regressed => format!("It was first seen at commit {}, was over, and is back.", short(&first.commit)),
        _ => "It was not seen before.".to_string(),
    };
    let mut text = format!(
        "# {} in {}\n\n{}\nIn {} of {runs} runs at commit {}; {count} in all. {since}\n\n",
        last.fingerprint,
        last.scenario,
        fenced("", &last.why),
        last.count,
        short(&night.commit)
    );
    let build = if program == "squall" { String::new() } else { format!("{}\n", crate::project::Project::here().build) };
    let again = format!("git checkout {}\n{build}{program} run {} --seed {}", night.commit, last.file, last.seed);
    text.push_str(&format!("Anywhere:\n\n{}\n", fenced("console", &again)));
    let Some(kept) = last.kept.as_deref().map(Path::new) else { return text };
    text.push_str(&format!("Where the run was kept:\n\n{}\n", fenced("console", &format!("{program} replay {}", kept.display()))));
    let plan = ["plan.min.yaml", "plan.yaml"].into_iter().find_map(|name| fs::read_to_string(kept.join(name)).ok());
    let timeline = ["small/story.txt", "timeline.txt"].into_iter().find_map(|name| fs::read_to_string(kept.join(name)).ok());
    for (what, kind, found) in [("The plan", "yaml", plan), ("The run", "", timeline)] {
        if let Some(found) = found {
            text.push_str(&format!("{what}:\n\n{}\n", fenced(kind, &found)));
        }
    }
    text
}
