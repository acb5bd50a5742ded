//! Generates projects that fail because of a planted bug, and disables one element that the failure needs.
//!
//! `SQUALL_PROJECTS` sets the number of projects.

use super::{LOAD, project};
use crate::{
    empty_runs::Project,
    support::{in_parallel, squall, text},
};
use squall_history::stream;

const SWEEP: [&str; 7] = [
    "sweep",
    "--system=system.yaml",
    "--count=10",
    "--max-fail=1",
    "--cause-share=0%",
    "--jobs=1",
    "scenarios",
];

/// The way in which the crash that exposes the bug is scheduled, or the bug is observed.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Element {
    FileTrigger,
    CountedTrigger,
    LineTrigger,
    LastStep,
    Repetition,
    Invariant,
    Regression,
}

const ELEMENTS: [Element; 7] = [
    Element::FileTrigger,
    Element::CountedTrigger,
    Element::LineTrigger,
    Element::LastStep,
    Element::Repetition,
    Element::Invariant,
    Element::Regression,
];

/// Faults that take effect without exposing a bug. Some have the kind of the crash.
const DECOYS: [&str; 4] = [
    "{ at: 150ms, pause: { target: n1, for: 30ms } }",
    "{ at: 120ms, kill: { target: n1, restart_after: 10ms } }",
    "{ every: 300ms, clock: { jump: { target: n1, by: 1s } } }",
    "{ at: 0s, disk: { slow: { target: n1, latency: 1ms, for: 500ms } } }",
];

/// Writes the project of `seed`, with its `element` working or not.
fn write(project: &Project, seed: u64, element: Element, is_disabled: bool) {
    let mut rng = stream(seed, "project");
    let pick = |working, disabled| if is_disabled { disabled } else { working };
    let is_reworded = is_disabled && matches!(element, Element::LineTrigger | Element::Invariant);
    let word = if is_reworded { "saved" } else { "stored" };
    let observer = match element {
        Element::Invariant => format!(
            "args: [forgets, {word}]\ninvariants: {{ grows: {{ matches: 'stored (?<n>\\d+)', \
             never_decreases: n, across_restarts: true }} }}"
        ),
        _ => format!("args: [no-sync, {word}]\nevents: {{ stored: 'stored \\d+' }}"),
    };
    project.system(&observer);

    let id = if rng.ratio(1, 2) { "id: crash, " } else { "" };
    let crash = "kill: { target: n1, power_loss: true, restart_after: 50ms }";
    let count = rng.in_range(3..=5);
    let when = match element {
        Element::FileTrigger => {
            let path = pick("journal", "jornal");
            format!("when: {{ event: after-write, path: {path}, count: {count} }}")
        }
        Element::CountedTrigger => {
            let zeros = pick("", "000");
            format!("when: {{ event: write-acknowledged, count: {count}{zeros} }}")
        }
        Element::LineTrigger => format!("when: {{ event: stored, count: {count} }}"),
        Element::Repetition => "every: 1200ms..1400ms".to_string(),
        Element::LastStep => "after: 1s".to_string(),
        Element::Invariant | Element::Regression => "at: 1500ms".to_string(),
    };
    let crash = format!("{{ {id}{when}, {crash} }}");
    let decoys = DECOYS.iter().filter(|_| rng.ratio(1, 2));
    let mut faults = Vec::from_iter(decoys.map(|decoy| decoy.to_string()));
    let mut steps = String::new();
    if element == Element::LastStep {
        steps = format!("steps: [when: {{ event: write-acknowledged, count: 4 }}, {crash}]\n");
    } else {
        faults.push(crash);
    }
    let is_short = is_disabled && matches!(element, Element::LastStep | Element::Repetition);
    let duration = if is_short { "1100ms" } else { "3s" };
    let faults = faults.join(", ");
    let scenario = format!(
        "format: 1\nname: s\nduration: {duration}\n{LOAD}exam: []\nfaults: [{faults}]\n{steps}"
    );
    project.write("scenarios/s.yaml", &scenario);
}

#[test]
#[ignore = "sweeps several programs; CI runs it"]
fn a_sweep_never_passes_without_an_element_that_its_failure_needs() {
    let count = std::env::var("SQUALL_PROJECTS")
        .map_or(ELEMENTS.len() as u64, |text| text.parse().unwrap());
    in_parallel(0..count, |seed| {
        let element = ELEMENTS[seed as usize % ELEMENTS.len()];
        let project = project("");
        std::fs::create_dir(project.path().join("scenarios")).unwrap();
        write(&project, seed, element, false);
        let failing = squall(project.path(), &SWEEP);
        let describe = |out: &std::process::Output| {
            format!(
                "seed {seed}, {element:?}:\n{}{}",
                text(&out.stdout),
                text(&out.stderr)
            )
        };
        assert_eq!(failing.status.code(), Some(1), "{}", describe(&failing));

        write(&project, seed, element, true);
        if element == Element::Regression {
            // Only the regression is left to find the bug, and its system then gets another name.
            project.expect("keep --system system.yaml --name lost", 0, &[]);
            project.write(
                "scenarios/s.yaml",
                &format!("format: 1\nname: s\nduration: 1s\n{LOAD}"),
            );
            let system = std::fs::read_to_string(project.path().join("system.yaml")).unwrap();
            project.write("system.yaml", &system.replace("name: r", "name: renamed"));
        }
        let disabled = squall(project.path(), &SWEEP);
        let report = describe(&disabled);
        let is_explained = match disabled.status.code() {
            Some(4) => report.contains("not tested in"),
            Some(65) => [
                "never fire",
                "does not fit",
                "no system file of the project",
            ]
            .iter()
            .any(|reason| report.contains(reason)),
            _ => false,
        };
        assert!(is_explained, "{report}");
    });
}
