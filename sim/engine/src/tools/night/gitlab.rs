//! Fits the generated jobs into a project's pipelines on GitLab.
//!
//! If a change has both a branch pipeline and a merge request pipeline, only one of them decides
//! whether it can be merged. So the job for changes must never start a pipeline of its own, which would
//! lack the project's tests. Its steps are all in the stage `.post`: GitLab creates no pipeline for such
//! jobs alone, and adds them to whichever one the project's jobs start, now or after a later edit.

use super::options::JobKind;
use squall_scenario::{
    parse_documents,
    yaml::{Kind, Node},
};
use std::path::Path;

/// The file that GitLab reads first.
pub(super) const MAIN_FILE: &str = ".gitlab-ci.yml";

/// The contents of a new main file. The wildcard also covers the jobs of modes that are generated later.
pub(super) const INCLUDE: &str = "include:\n  - local: squall-*.gitlab-ci.yml\n";

/// The top-level keys that define no job, apart from `include` and those that start with a dot.
const SETTINGS: [&str; 9] = [
    "after_script",
    "before_script",
    "cache",
    "default",
    "image",
    "services",
    "stages",
    "variables",
    "workflow",
];

/// Returns the maximum number of shards.
pub(super) fn max_shards(kind: JobKind) -> u64 {
    match kind {
        // Within one stage, the merge step waits with `needs`, which is limited to 50 jobs.
        JobKind::PullRequest => 49,
        // This is the limit of `parallel`.
        JobKind::Nightly | JobKind::Soak => 200,
    }
}

/// The jobs of a project, in the order of the likelihood that they start a pipeline for a change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum OwnJobs {
    None,
    /// Each has a condition, and none of those names merge requests.
    Conditional,
    /// Some job has no such condition, or is in a file that was not read.
    Some,
}

/// Classifies the jobs of the project in `dir`.
pub(super) fn own_jobs(dir: &Path) -> OwnJobs {
    let path = dir.join(MAIN_FILE);
    if !path.exists() {
        return OwnJobs::None;
    }
    let text = std::fs::read_to_string(&path).ok();
    let Some(documents) = text.and_then(|it| parse_documents(&it, |_| None).ok()) else {
        return OwnJobs::Some;
    };
    let entries = documents.iter().flat_map(|document| match &document.kind {
        Kind::Map(entries) => &entries[..],
        Kind::Scalar(_) | Kind::List(_) => &[],
    });
    let classify = |(key, value): &(Node, Node)| match &key.kind {
        Kind::Scalar(key) if key == "include" && !includes_others(value) => OwnJobs::None,
        Kind::Scalar(key) if key.starts_with('.') || SETTINGS.contains(&key.as_str()) => {
            OwnJobs::None
        }
        _ => match value.get("rules").or_else(|| value.get("only")) {
            Some(condition) if !names_merge_requests(condition) => OwnJobs::Conditional,
            _ => OwnJobs::Some,
        },
    };
    entries.map(classify).max().unwrap_or(OwnJobs::None)
}

fn names_merge_requests(condition: &Node) -> bool {
    match &condition.kind {
        Kind::Scalar(text) => text.to_ascii_lowercase().contains("merge_request"),
        Kind::List(items) => items.iter().any(names_merge_requests),
        Kind::Map(entries) => entries.iter().any(|(_, value)| names_merge_requests(value)),
    }
}

/// Returns whether the value of `include` names anything but generated files.
fn includes_others(include: &Node) -> bool {
    match &include.kind {
        Kind::Scalar(path) => {
            let name = path.rsplit('/').next().unwrap_or_default();
            !(name.starts_with("squall-") && name.ends_with(MAIN_FILE))
        }
        Kind::List(items) => items.iter().any(includes_others),
        Kind::Map(_) => include.get("local").is_none_or(includes_others),
    }
}
