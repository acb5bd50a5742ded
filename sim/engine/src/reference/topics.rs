//! Assembles the pages of the scenario reference from `pages/` and the generated tables.

use super::tables::{self, sections, table};
use crate::Systems;
use squall_scenario::{
    Service,
    faults::{self, Family},
};
use std::sync::Arc;

/// A page of the reference. Its text starts with its title and links only to other such pages.
pub(super) struct Page {
    pub(super) file: String,
    /// The page's description in the table of contents.
    summary: String,
    pub(super) text: String,
}

impl Page {
    /// Creates a page from `template`, replacing each `{{name}}` with the table of that name.
    fn new(file: &str, summary: &str, template: &str, tables: &[(&str, String)]) -> Page {
        let text = tables
            .iter()
            .fold(template.to_string(), |text, (name, table)| {
                text.replace(&format!("{{{{{name}}}}}"), table)
            });
        Page {
            file: file.to_string(),
            summary: summary.to_string(),
            text,
        }
    }

    pub(super) fn title(&self) -> &str {
        self.text
            .lines()
            .next()
            .unwrap_or_default()
            .trim_start_matches("# ")
    }
}

/// Returns the anchor that GitHub gives a heading.
pub(super) fn slug(heading: &str) -> String {
    heading
        .to_lowercase()
        .replace(' ', "-")
        .replace(|c: char| !c.is_alphanumeric() && c != '-' && c != '_', "")
}

/// Returns every page in reading order, starting with the index.
pub(super) fn pages(systems: &Systems) -> Vec<Page> {
    let services = systems.vocabulary().services;
    let mut pages = vec![
        Page::new(
            "cluster.md",
            "Nodes, network, zones, disks; client timeouts and retries",
            include_str!("pages/cluster.md.in"),
            &[("cluster keys", nested_keys("##", Topic::Cluster))],
        ),
        Page::new(
            "workloads.md",
            "Closed-loop and open-loop clients",
            include_str!("pages/workloads.md.in"),
            &[(
                "workloads",
                table(
                    ["System", "Workloads"],
                    services.iter().map(|service| workload_row(service)),
                ),
            )],
        ),
    ];
    pages.extend(services.iter().map(|service| workload_page(service)));
    pages.push(Page::new(
        "faults.md",
        "All kinds of fault, by family; triggers; naming a fault or its target",
        include_str!("pages/faults.md.in"),
        &[(
            "families",
            table(
                ["Family", "Kinds"],
                Family::ALL.iter().copied().map(family_row),
            ),
        )],
    ));
    pages.extend(FAULT_PAGES.iter().map(|page| fault_page(page, &services)));
    pages.extend([
        Page::new(
            "targets.md",
            "Selecting nodes and clients; events for `when` and `sometimes`",
            include_str!("pages/targets.md.in"),
            &[
                ("targets", tables::targets(&services)),
                ("events", tables::events(&services)),
                ("event keys", event_keys()),
            ],
        ),
        Page::new(
            "steps.md",
            "Faults that wait for events and for each other; assertions; loops",
            include_str!("pages/steps.md.in"),
            &[],
        ),
        Page::new(
            "phases.md",
            "Runs with several phases; randomly generated faults",
            include_str!("pages/phases.md.in"),
            &[
                ("phase keys", nested_keys("###", Topic::Phases)),
                ("swarm keys", nested_keys("###", Topic::Swarm)),
            ],
        ),
        Page::new(
            "probes.md",
            "Measurements of the service; systematic crashes",
            include_str!("pages/probes.md.in"),
            &[("probe keys", nested_keys("##", Topic::Probes))],
        ),
        Page::new(
            "properties.md",
            "Time limits, expected failures and checker names",
            include_str!("pages/properties.md.in"),
            &[
                ("property keys", nested_keys("##", Topic::Properties)),
                ("checkers", tables::names("Checker", systems.checkers())),
            ],
        ),
        Page::new(
            "bugs.md",
            "Deliberate bugs that a scenario can enable",
            include_str!("pages/bugs.md.in"),
            &[("bugs", tables::bugs(&services))],
        ),
    ]);

    let contents = table(
        ["Topic", "Covers"],
        pages.iter().map(|page| {
            [
                format!("[{}]({})", page.title(), page.file),
                page.summary.clone(),
            ]
        }),
    );
    let top_level = squall_scenario::parts()
        .into_iter()
        .filter(|(path, _)| path.is_empty())
        .map(|(_, keys)| tables::keys(&keys));
    let index = [
        ("contents", contents),
        ("top-level keys", sections(top_level)),
    ];
    pages.insert(
        0,
        Page::new("README.md", "", include_str!("pages/index.md.in"), &index),
    );
    pages
}

/// The reference page on which a nested YAML mapping of a scenario is documented.
#[derive(Clone, Copy, PartialEq)]
enum Topic {
    Cluster,
    Phases,
    Swarm,
    Probes,
    Properties,
}

/// Renders a section for each nested mapping that belongs to `topic`.
fn nested_keys(heading: &str, topic: Topic) -> String {
    let topic_of = |path: &str| match path.split('.').next() {
        Some("cluster" | "clients") => Topic::Cluster,
        Some("phases") => Topic::Phases,
        Some("swarm") => Topic::Swarm,
        Some("calibration" | "crash_points" | "requests") => Topic::Probes,
        _ => Topic::Properties,
    };
    let parts = squall_scenario::parts()
        .into_iter()
        .filter(|(path, _)| !["", EVENT_KEYS].contains(path) && topic_of(path) == topic);
    sections(parts.map(|(path, keys)| format!("{heading} `{path}`\n\n{}", tables::keys(&keys))))
}

/// The mapping that has only the keys which select events.
const EVENT_KEYS: &str = "sometimes";

fn event_keys() -> String {
    let parts = squall_scenario::parts().into_iter();
    sections(
        parts
            .filter(|(title, _)| *title == EVENT_KEYS)
            .map(|(_, keys)| tables::keys(&keys)),
    )
}

fn workload_file(service: &Service) -> String {
    format!("workloads-{}.md", slug(service.name))
}

fn workload_row(service: &Service) -> [String; 2] {
    let kinds: Vec<String> = service
        .workloads
        .iter()
        .map(|kind| format!("`{}`", kind.name))
        .collect();
    [
        format!("[`{}`]({})", service.name, workload_file(service)),
        kinds.join(", "),
    ]
}

fn workload_page(service: &Service) -> Page {
    let name = service.name;
    let intro = format!(
        "# Workloads of `{name}`\n\nA scenario with `system: {name}` can use these \
         [workloads](workloads.md)."
    );
    let kinds = service.workloads.iter().map(|kind| {
        tables::kind(
            "##",
            kind.name,
            &kind.about(),
            &kind.arguments(),
            kind.example,
        )
    });
    Page::new(
        &workload_file(service),
        "The keys of each workload",
        &(sections([intro].into_iter().chain(kinds)) + "\n"),
        &[],
    )
}

/// A page that documents one or more families of faults.
#[derive(PartialEq)]
struct FaultPage {
    file: &'static str,
    title: &'static str,
    summary: &'static str,
}

const NETWORK: FaultPage = FaultPage {
    file: "faults-network.md",
    title: "Network faults",
    summary: "Partitions, degraded links, resets, HTTP/2 faults",
};
const PROCESS: FaultPage = FaultPage {
    file: "faults-process.md",
    title: "Process faults",
    summary: "Kills, pauses, restarts, power loss, failpoints",
};
const DISK: FaultPage = FaultPage {
    file: "faults-disk.md",
    title: "Disk faults",
    summary: "Slow, full, failing and corrupted disks",
};
const CLOCK: FaultPage = FaultPage {
    file: "faults-clock.md",
    title: "Clock faults",
    summary: "Skew, jumps and drift",
};
const OPERATIONS: FaultPage = FaultPage {
    file: "faults-operations.md",
    title: "Operational faults",
    summary: "Administrative actions, membership changes, load changes, shard moves",
};
const FAULT_PAGES: [FaultPage; 5] = [NETWORK, PROCESS, DISK, CLOCK, OPERATIONS];

fn page_of(family: Family) -> FaultPage {
    match family {
        Family::Network | Family::Http2 => NETWORK,
        Family::Process | Family::Failpoint => PROCESS,
        Family::Disk => DISK,
        Family::Clock => CLOCK,
        Family::Admin | Family::Membership | Family::Load | Family::Shards => OPERATIONS,
    }
}

fn kinds_of(family: Family) -> impl Iterator<Item = &'static faults::FaultKind> {
    squall_scenario::FAULT_KINDS
        .iter()
        .filter(move |kind| kind.family == family)
}

fn family_row(family: Family) -> [String; 2] {
    let kinds: Vec<String> = kinds_of(family)
        .map(|kind| format!("`{}`", kind.name))
        .collect();
    [
        format!(
            "[`{0}`]({1}#the-{0}-family)",
            family.name(),
            page_of(family).file
        ),
        kinds.join(", "),
    ]
}

fn fault_page(page: &FaultPage, services: &[Arc<Service>]) -> Page {
    let mut blocks = vec![
        format!("# {}", page.title),
        "An entry of `faults` combines one of these kinds with a [trigger](faults.md#triggers). \
         Most kinds take a [target](targets.md)."
            .to_string(),
    ];
    for &family in Family::ALL
        .iter()
        .filter(|family| page_of(**family) == *page)
    {
        blocks.push(format!("## The `{}` family", family.name()));
        blocks.extend(kinds_of(family).map(|kind| {
            tables::kind(
                "###",
                kind.name,
                &kind.about(),
                &kind.arguments(),
                kind.example,
            )
        }));
        if family == Family::Failpoint {
            let points = services
                .iter()
                .flat_map(|service| service.failpoints)
                .map(|point| (point.name, point.about));
            blocks.push(format!(
                "### Failpoint names\n\n{}",
                tables::names("Failpoint", points)
            ));
        }
    }
    Page::new(page.file, page.summary, &(sections(blocks) + "\n"), &[])
}
