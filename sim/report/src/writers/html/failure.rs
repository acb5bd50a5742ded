//! The part of a page that explains one bug: the violated rule, the violation, the cause, the
//! events that led to it and the commands that reproduce it.

use crate::{
    CommandLine, RunStatus, Sweep,
    bugs::SHRUNK_DIR,
    bugs::{Bug, CauseLine},
    diagnosis::Origin,
    lost_operations::{LostOperations, action, fate},
    narrative::{LineKind, StoryLine, seconds},
    plain::{count, flat, one_line, printable},
    result::RunResult,
    stacks::{StackLimits, format_stacks},
};
use maud::{Html, html};
use squall_history::SimTime;

/// The maximum number of characters in a row of the table of events that led to a violation. The
/// page shows the violation in full elsewhere.
const STORY_TEXT_MAX: usize = 220;

/// Returns the relative link from a sweep's page to `file` in a saved run's directory, as
/// `SCENARIO/SEED/FILE`.
pub(super) fn link(kept: Option<&str>, file: &str) -> Option<String> {
    let encode = |part: &str| -> String {
        let byte = |b: u8| {
            if b.is_ascii_alphanumeric() || b"-_.".contains(&b) {
                char::from(b).to_string()
            } else {
                format!("%{b:02X}")
            }
        };
        part.bytes().map(byte).collect()
    };
    let mut parts = kept?.rsplit('/');
    let (seed, scenario) = (parts.next()?, parts.next()?);
    Some(format!("{}/{}/{file}", encode(scenario), encode(seed)))
}

/// Renders the events that led to a violation as a table.
pub(super) fn story(lines: &[StoryLine]) -> Html {
    let class = |line: &StoryLine| match line.kind {
        LineKind::Context => "context",
        LineKind::Fault => "fault",
        LineKind::Witness => "witness",
        LineKind::Violation => "violation",
    };
    html! {
        table class="story" { tbody { @for line in lines {
            tr class=(class(line)) {
                td class="when" { (seconds(SimTime(line.at_ns))) }
                td class="when" { (one_line(&line.actor, 24)) }
                td { (one_line(&line.text, STORY_TEXT_MAX)) }
            }
        } } }
    }
}

/// Renders the file operations that were lost before a violation.
pub(super) fn lost_operations(lost: &LostOperations) -> Html {
    html! {
        section {
            h2 { "File operations undone by " (lost.origin()) " " small { (lost.standing()) } }
            table { tbody { @for operation in &lost.listed {
                tr {
                    td class="when" { (operation.at) }
                    td class="when" { (operation.node) }
                    td { code { (action(operation)) } }
                    td { (fate(operation)) }
                }
            } } }
            @if lost.omitted > 0 { p class="note" { "And " (lost.omitted) " more." } }
        }
    }
}

/// Describes what went wrong in a run that has no violation.
pub(super) fn ending(record: &RunResult) -> &'static str {
    match record.verdict {
        _ if record.group() == "harness/unsupported" => {
            "The service failed to start, or did something that the simulator does not support."
        }
        _ if record.group() == "harness/no-progress" => "The run stopped making progress.",
        RunStatus::Valid | RunStatus::Invalid => "A checker found a violation.",
        RunStatus::Unknown => "A checker could not reach a verdict.",
        RunStatus::Crashed => "The run's process exited without a verdict.",
        RunStatus::TimedOut => "The run exceeded the time limit.",
        RunStatus::OutOfMemory => "The run exceeded the memory limit.",
        RunStatus::NonDeterministic => "The same plan produced two different runs.",
    }
}

/// Renders statements about a cause as the entries of a description list.
pub(super) fn cause_entries(lines: &[CauseLine]) -> Html {
    html! {
        @for line in lines {
            dt { (line.label[..1].to_uppercase()) (line.label[1..]) }
            dd {
                p class=[(line.label == "cause").then_some("trigger")] { (flat(&line.text)) }
                @for item in &line.items { p class="runner-up" { (flat(item)) } }
            }
        }
    }
}

/// Renders the section for one bug. `position` is its index among the sweep's bugs.
pub(super) fn failure(sweep: &Sweep, position: usize, bug: &Bug<'_>) -> Html {
    let (record, diagnosis) = (bug.example, sweep.diagnosis(bug));
    let kept = record.kept.as_deref();
    let page = link(kept, "report.html").filter(|_| record.verdict != RunStatus::NonDeterministic);
    let example = format!("{} seed {}", flat(&record.scenario), flat(&record.seed));
    let shrink = kept
        .filter(|_| {
            diagnosis.plan.is_none() && !bug.is_secondary && record.verdict == RunStatus::Invalid
        })
        .map(|kept| sweep.with_system(CommandLine::new("shrink").path(kept)));
    let page_in = |dir: &str| link(kept, &format!("{dir}/report.html"));
    let source = match diagnosis.origin {
        Origin::Example => None,
        Origin::Cause => link(bug.cause_dir().as_deref(), "report.html")
            .zip(Some("the run with only the needed faults")),
        Origin::Shrunk => page_in(SHRUNK_DIR).zip(Some("the shrunk run")),
    };
    html! {
        section class="failure" id=(format!("failure-{}", position + 1)) {
            h2 {
                code { (flat(&bug.name())) } " "
                small {
                    (count(bug.count(), "run")) ", such as "
                    @if let Some(page) = &page { a href=(page) { (example) } } @else { (example) }
                }
            }
            div class="columns" {
                dl {
                    dt { "Bug" } dd { code { (flat(&bug.key.id())) } }
                    @if let Some(violation) = diagnosis.violation {
                        @if let Some(rule) = &violation.rule {
                            dt { "Rule broken" } dd class="rule" { (flat(rule)) }
                        }
                        dt { "Violation" } dd { strong { (flat(violation.reason())) } }
                    } @else {
                        dt { "Problem" } dd class="rule" { (ending(record)) }
                        dt { "Reason" } dd class="detail" { (printable(record.main_reason())) }
                    }
                    (cause_entries(&diagnosis.lines))
                    @if let Some(symptoms) = bug.describe_symptoms() {
                        dt { "Symptoms" } dd { (symptoms) }
                    }
                    @if !diagnosis.stacks.is_empty() {
                        dt { "Stacks" }
                        dd { pre tabindex="0" { (format_stacks(&diagnosis.stacks, StackLimits::SWEEP)) } }
                    }
                    @if let Some(plan) = diagnosis.plan {
                        dt { "Shrunk plan" }
                        dd {
                            details {
                                summary { "plan.min.yaml" } pre tabindex="0" { (printable(plan)) }
                            }
                            @if let Some(url) = page_in(SHRUNK_DIR) { a href=(url) { "Its run" } }
                        }
                    }
                    dt { "Reproduce" }
                    dd {
                        @for command in &diagnosis.commands {
                            p class="command" { code { (command) } }
                        }
                    }
                    @if let Some(command) = shrink {
                        dt { "Shrink" } dd { p class="command" { code { (command) } } }
                    }
                    @if let Some(others) = bug.other_violations() {
                        dt { "Also violated" }
                        dd class="note" { (flat(&others)) }
                    }
                }
                @if let Some(violation) = diagnosis.violation {
                    div {
                        h3 {
                            "What happened"
                            @if let Some((url, name)) = &source {
                                " in " a href=(url) { (name) }
                            }
                        }
                        (story(&diagnosis.hints.story(&violation.story)))
                    }
                }
            }
        }
    }
}
