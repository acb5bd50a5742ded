//! Renders the registered faults, workloads and other names as Markdown tables and sections.
//!
//! The returned strings do not end with a newline.

use squall_history::{Event, EventSubject};
use squall_scenario::{Service, TARGET_WORDS, language::Argument};
use std::sync::Arc;

/// Renders a table, or "None." if there are no rows.
pub(super) fn table<const N: usize>(
    header: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    let rows: String = rows
        .into_iter()
        .map(|row| {
            format!(
                "\n| {} |",
                row.map(|cell| cell.replace('|', "\\|")).join(" | ")
            )
        })
        .collect();
    if rows.is_empty() {
        "None.".to_string()
    } else {
        format!("| {} |\n|{}{rows}", header.join(" | "), " --- |".repeat(N))
    }
}

/// Joins blocks with blank lines.
pub(super) fn sections(blocks: impl IntoIterator<Item = String>) -> String {
    blocks.into_iter().collect::<Vec<_>>().join("\n\n")
}

/// Renders a table of names and their descriptions.
pub(super) fn names<'a>(
    header: &str,
    entries: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> String {
    table(
        [header, "Description"],
        entries
            .into_iter()
            .map(|(name, about)| [format!("`{name}`"), about.to_string()]),
    )
}

/// Renders a table of the keys of a YAML mapping, leaving out keys that are accepted but
/// undocumented.
pub(super) fn keys(arguments: &[Argument]) -> String {
    let row = |argument: &Argument| {
        let required = if argument.needed { " (required)" } else { "" };
        [
            format!("`{}`", argument.name),
            argument.form.to_string(),
            format!("{}{required}", argument.about),
        ]
    };
    table(
        ["Key", "Value", "Description"],
        arguments
            .iter()
            .filter(|argument| argument.offered)
            .map(row),
    )
}

/// Renders the section for a kind of fault or workload. `heading` is a prefix such as `##`.
pub(super) fn kind(
    heading: &str,
    name: &str,
    about: &str,
    arguments: &[Argument],
    example: &str,
) -> String {
    format!(
        "{heading} `{name}`\n\n{about}\n\n{}\n\n```yaml\n- {example}\n```",
        keys(arguments)
    )
}

pub(super) fn targets(services: &[Arc<Service>]) -> String {
    let holders = Vec::from_iter(services.iter().filter_map(|service| {
        let holder = service.holder?;
        let about = format!("{} (only in the system `{}`)", holder.about, service.name);
        Some((holder.name, about))
    }));
    let holders = holders.iter().map(|(name, about)| (*name, about.as_str()));
    names("Target", TARGET_WORDS.iter().copied().chain(holders))
}

pub(super) fn events(services: &[Arc<Service>]) -> String {
    let row = |event: Event| {
        let subject = match event.subject() {
            Some(EventSubject::Node) => "node",
            Some(EventSubject::Client) => "client",
            None => "none",
        };
        [
            format!("`{}`", event.name()),
            subject.to_string(),
            event.about().to_string(),
        ]
    };
    let mut all = Vec::from_iter(squall_history::general_events());
    for info in services.iter().flat_map(|service| service.events) {
        if all.iter().all(|known| known.name() != info.event.name()) {
            all.push(info.event);
        }
    }
    table(
        ["Event", "Subject", "Description"],
        all.into_iter().map(row),
    )
}

/// Renders one table for each system that has planted bugs.
pub(super) fn bugs(services: &[Arc<Service>]) -> String {
    let section = |service: &Arc<Service>| {
        format!(
            "## Bugs in `{}`\n\n{}",
            service.name,
            names("Bug", service.bugs.iter().map(|bug| (bug.name, bug.about)))
        )
    };
    let all = sections(
        services
            .iter()
            .filter(|service| !service.bugs.is_empty())
            .map(section),
    );
    if all.is_empty() {
        "No system in this program has planted bugs.".to_string()
    } else {
        all
    }
}
