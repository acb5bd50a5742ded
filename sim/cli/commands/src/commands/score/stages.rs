//! Renders how far the runs of a score got with each bug.

use squall_engine::score::{BugScore, Score};

pub(super) const HEADER: [&str; 3] = ["all runs", "reached", "triggered"];

/// Returns true if the service reports the stages of its bugs.
pub(super) fn are_reported(score: &Score) -> bool {
    score.bugs.iter().any(|it| it.stages.reached > 0)
}

pub(super) fn cells(bug: &BugScore) -> [String; 3] {
    let runs = bug.trials.iter().map(|it| it.runs).sum();
    [runs, bug.stages.reached, bug.stages.triggered].map(|it: u64| it.to_string())
}

/// Lists the bugs without any detection, by the last stage that a run has reported.
pub(super) fn misses(score: &Score) -> Vec<String> {
    let titles = [
        "Never reached",
        "Reached, but not reported as triggered",
        "Triggered, but not detected",
    ];
    let last_stage = |bug: &BugScore| {
        usize::from(bug.stages.reached > 0) + usize::from(bug.stages.triggered > 0)
    };
    let line = |(stage, title)| {
        let missed = score
            .bugs
            .iter()
            .filter(|it| it.is_measured() && it.rate.detections == 0);
        let names = Vec::from_iter(
            missed
                .filter(|it| last_stage(it) == stage)
                .map(|it| &*it.name),
        );
        (are_reported(score) && !names.is_empty()).then(|| format!("{title}: {}", names.join(", ")))
    };
    titles.into_iter().enumerate().filter_map(line).collect()
}
