//! Renders the rates of a score.

use super::{stages, words::count};
use squall_engine::score::{Estimate, Rate, RateConclusion, ScoreReport};
use tabled::{
    Table,
    builder::Builder,
    settings::{Alignment, object::Columns},
};

pub(super) fn table(report: &ScoreReport, escape: fn(&str) -> String) -> Table {
    let mut header = vec!["bug", "detections", "M units", "rate"];
    let has_stages = stages::are_reported(&report.score);
    header.extend(stages::HEADER.iter().filter(|_| has_stages));
    if report.comparison.is_some() {
        header.extend(["against: detections", "M units", "rate", "ratio"]);
    }
    let numeric_columns = 1..header.len();
    let has_classes = !report.score.classes.is_empty();
    header.extend(has_classes.then_some("class"));
    let mut builder = Builder::new();
    builder.push_record(header);
    for bug in report.score.bugs.iter().filter(|it| it.is_measured()) {
        let mut row = vec![escape(&bug.name)];
        row.extend(cells(&bug.rate));
        row.extend(stages::cells(bug).into_iter().filter(|_| has_stages));
        if let Some(comparison) = &report.comparison {
            let other = comparison.bugs.iter().find(|it| it.bug == bug.name);
            row.extend(other.map_or(["-"; 3].map(String::from), |it| cells(&it.against)));
            row.push(estimate(other.and_then(|it| it.ratio)));
        }
        row.extend(has_classes.then(|| escape(bug.class.as_deref().unwrap_or("-"))));
        builder.push_record(row);
    }
    let mut table = builder.build();
    table.modify(Columns::new(numeric_columns), Alignment::right());
    table
}

pub(super) fn summary(report: &ScoreReport) -> Vec<String> {
    let score = &report.score;
    let total = |name: &str, rate: &Rate| {
        let detections = count(rate.detections as usize, "detection");
        format!(
            "{name}: {detections}, at a rate of {}.",
            estimate(rate.per_million)
        )
    };
    let mut lines = vec![
        "A rate is the detections in a million units of work. Intervals have 95% confidence."
            .into(),
    ];
    if !score.scenarios.is_empty() {
        lines.push(format!("Scenarios: {}", score.scenarios.join(", ")));
    }
    let detected = score
        .bugs
        .iter()
        .filter(|it| it.rate.detections > 0)
        .count();
    lines.push(format!(
        "Detected {detected} of {}.",
        count(score.summary.total, "bug")
    ));
    lines.extend(stages::misses(score));
    let classes = score.classes.iter();
    lines.extend(classes.map(|it| total(&format!("Class {}", it.name), &it.summary.rate)));
    lines.push(total("All bugs", &score.summary.rate));
    lines.extend(report.comparison.iter().map(|comparison| {
        let word = match comparison.conclusion {
            RateConclusion::Better => "Better",
            RateConclusion::Worse => "Worse",
            RateConclusion::Mixed => "Mixed",
            _ => "Not shown",
        };
        let bugs = count(comparison.bugs.len(), "bug");
        let rarer = if comparison.rarer.is_empty() {
            String::new()
        } else {
            format!(
                " Significantly rarer: {}.",
                squall_input::escape(&comparison.rarer.join(", "))
            )
        };
        match comparison.ratio {
            Some(_) => format!(
                "{word}: the ratio of the rates is {}, over {bugs}.{rarer}",
                estimate(comparison.ratio)
            ),
            None => format!("{word}: neither search has a detection, over {bugs}."),
        }
    }));
    lines
}

fn cells(rate: &Rate) -> [String; 3] {
    let work = number(Some(rate.work as f64 / 1e6));
    [
        rate.detections.to_string(),
        work,
        estimate(rate.per_million),
    ]
}

/// Returns text such as `1.50 (0.981 to 2.30)`.
fn estimate(estimate: Option<Estimate>) -> String {
    estimate.map_or("-".to_string(), |it| {
        let [value, low, high] = [it.value, Some(it.low), it.high].map(number);
        format!("{value} ({low} to {high})")
    })
}

/// Returns a number with at least three significant digits. `None` is infinite.
fn number(value: Option<f64>) -> String {
    match value {
        None => "∞".to_string(),
        Some(0.0) => "0".to_string(),
        Some(value) => format!(
            "{value:.*}",
            (2.0 - value.log10().floor()).max(0.0) as usize
        ),
    }
}
