//! Compares random edits of generated plans, run from checkpoints, with their runs from the start.
//!
//! `SQUALL_BRANCHES="SYSTEM SCENARIO SEEDS"` makes any of these tests do that for other files.

use super::project;
use squall_binary::{BinaryPack, Overrides, SystemFile};
use squall_engine::{Systems, run_in_branch, scenario};
use squall_history::{Entry, SimTime, stream};
use squall_run::{Branch, Cut, CutKind, Freeze, Pack, Trial, run_branch};
use squall_scenario::{Plan, WhatIf, When, shrink};
use std::{collections::BTreeMap, path::Path, process::Command, sync::Arc, time::Duration};

const VARIABLE: &str = "SQUALL_BRANCHES";

/// The edits of each plan. Each applies to the plan or to one of its earlier edits.
const EDITS: usize = 12;

#[derive(Clone, Debug)]
struct Edited {
    plan: Plan,
    reseed: Option<(SimTime, u64)>,
    trial: Trial,
    /// The number of entries after which a monitor stops the run.
    stop_after: Option<usize>,
}

impl Edited {
    fn branch(&self) -> Branch {
        let mut branch = Branch::new(self.plan.clone());
        branch.overrides.reseed = self.reseed;
        branch.trial = self.trial.clone();
        if let Some(mut left) = self.stop_after {
            branch.should_continue = Some(Box::new(move |entries: &[Entry]| {
                left = left.saturating_sub(entries.len());
                left > 0
            }));
        }
        branch
    }

    /// Returns a random edit and its name, if the drawn one applies. `history` is the first plan's.
    fn edit(&self, seed: u64, number: usize, history: &[Entry]) -> Option<(&'static str, Edited)> {
        let mut rng = stream(seed, &format!("edit {number}"));
        let mut late = |count: usize| {
            let mut draw = || rng.in_range(0..=count.saturating_sub(1) as u64);
            draw().max(draw()) as usize
        };
        let plan = &self.plan;
        let at = history[late(history.len())].t + Duration::from_micros(late(2_000) as u64);
        let index = late(plan.faults.len());
        let step = late(plan.steps().len());
        let entries = late(history.len());
        let mut edited = self.clone();
        let mut written = plan.clone().into_written();
        let (name, plan) = match rng.in_range(0..=10) {
            0 | 1 => ("remove", shrink::with_faults(plan, |own| own != index)?),
            2 => {
                let fault = &mut written.faults.get_mut(index)?.fault;
                *fault = fault.weaker().or_else(|| fault.leaner().pop())?;
                ("weaken", Plan::try_from(written).ok()?)
            }
            3 => {
                if let Some(When::At(at)) = written.faults.get_mut(index).map(|own| &mut own.when) {
                    *at = *at * 9 / 10;
                }
                let id = plan.steps().get(step).map(|step| step.id.clone());
                written.edit_steps(|step| {
                    if Some(&step.id) == id.as_ref() {
                        step.after.min += Duration::from_millis(70);
                        step.after.max = step.after.min;
                    }
                });
                ("move", Plan::try_from(written).ok()?)
            }
            4 => {
                let end = Duration::from_millis(at.0 / 1_000_000);
                ("shorten", shrink::cut_off(plan, end.min(plan.duration))?)
            }
            5 => ("other exam", plan.retaining_exam(|part| !part.restarts())),
            6 => {
                let what_if = WhatIf {
                    names: vec![["*", "state"][index % 2].to_string()],
                    ..WhatIf::default()
                };
                ("what if", plan.clone().with_what_if(what_if))
            }
            7 => {
                edited.reseed = Some((at, number as u64));
                ("reseed", plan.clone())
            }
            8 => {
                edited.stop_after = Some(entries);
                ("monitor", shrink::with_faults(plan, |own| own != index)?)
            }
            _ => {
                plan.command_host()?;
                let until = at + Duration::from_millis(300);
                edited.trial = Trial {
                    faults_end: Some(at),
                    ..Trial::default()
                };
                match entries % 3 {
                    0 => {
                        edited.trial.freeze = Some(Freeze {
                            at,
                            until: Some(until),
                            resets: false,
                        })
                    }
                    1 => edited.trial.cuts.push(Cut {
                        node: None,
                        from: at,
                        until,
                        kind: CutKind::Refuse,
                        loses_reply: false,
                        port: None,
                    }),
                    _ => {}
                }
                ("trial", plan.clone())
            }
        };
        Some((name, Edited { plan, ..edited }))
    }
}

/// Prints how many runs of each edit, and of each kind of fault, came from another run's checkpoint.
fn compare(system: &Path, scenario: &Path, seeds: u64) {
    let pack: Arc<dyn Pack> = Arc::new(BinaryPack::new(
        SystemFile::load(system).unwrap(),
        &Overrides::default(),
    ));
    let systems = Systems::new(vec![pack.clone()]);
    let loaded = scenario::load(scenario, &[], &systems).unwrap();
    let mut branched = BTreeMap::<String, u32>::new();
    for seed in 0..seeds {
        let mut all = vec![Edited {
            plan: loaded.plan(seed).without_overtime(),
            reseed: None,
            trial: Trial::default(),
            stop_after: None,
        }];
        let Ok((first, _)) = run_branch(all[0].branch(), pack.clone()) else {
            continue;
        };
        for number in 0..EDITS {
            let base = &all[number % 2 * (all.len() - 1)];
            let Some((name, edited)) = base.edit(seed, number, &first.history) else {
                continue;
            };
            let found = run_in_branch(edited.branch(), &systems);
            if let Some((run, start)) = found.filter(|(_, start)| start.0 > 0) {
                let (expected, _) = run_branch(edited.branch(), pack.clone()).unwrap();
                let mut pairs = run.history.iter().zip(&expected.history);
                let difference = pairs.find(|(found, expected)| found != expected);
                assert!(
                    run.digest == expected.digest && run.stopped == expected.stopped,
                    "seed {seed}, edit {number} ({name}) from {start}: {difference:?}\n{}",
                    edited.plan.to_yaml_text()
                );
                let kinds = edited.plan.faults.iter().map(|fault| fault.fault.kind());
                for key in std::collections::BTreeSet::from_iter(kinds.chain([name])) {
                    *branched.entry(key.to_string()).or_default() += 1;
                }
            }
            all.push(edited);
        }
    }
    for (key, count) in branched {
        println!("branched: {key}: {count}");
    }
}

/// Compares in a process of its own, because a clone would inherit the locks of other tests.
fn assert_equal(keys: &str, scenario: &str, seeds: u64, expected: &[&str]) {
    if let Ok(text) = std::env::var(VARIABLE) {
        let [system, scenario, seeds] = text.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{VARIABLE} must have a system file, a scenario and a number of seeds");
        };
        return compare(system.as_ref(), scenario.as_ref(), seeds.parse().unwrap());
    }
    let project = project("correct", keys);
    project.scenario(6, &["cluster: { nodes: 3 }\n", scenario]);
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "--include-ignored", "--nocapture"])
        .arg(std::thread::current().name().unwrap())
        .env(VARIABLE, format!("system.yaml s.yaml {seeds}"))
        .current_dir(project.path())
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{text}");
    for key in expected {
        assert!(text.contains(&format!("branched: {key}:")), "{key}: {text}");
    }
}

const LOAD: &str = "workloads: [register: { clients: 2, keys: 1, think: 0s..40ms }]\n";

#[test]
#[ignore = "slow; CI runs it"]
fn a_branch_with_other_faults_equals_its_run_from_the_start() {
    let faults = "faults:
  - { between: 1s..2s, partition: { isolate: one, for: 200ms..900ms } }
  - { between: 2s..4s, kill: { target: one, power_loss: true, restart_after: 100ms } }
  - { between: 2s..5s, preempt: { target: n1, for: 1s } }
  - { between: 3s..5s, stop: { target: n2, restart_after: 100ms } }
  - { when: { event: after-rename, count: 40 }, repeat: 6, pause: { target: subject, for: 30ms } }
  - { when: { event: node-restarted }, within: 1s..6s, clock: { jump: { target: subject, by: 1s } } }
";
    let edits = ["remove", "shorten", "other exam", "what if", "reseed"];
    assert_equal("setup: []", &[LOAD, faults].concat(), 4, &edits);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_branch_with_other_steps_equals_its_run_from_the_start() {
    let steps = "steps:
  - repeat: 5
    steps:
      - { when: { event: write-acknowledged, count: 10 }, id: cut, partition: { isolate: n3 } }
      - { after: 100ms..400ms, kill: { target: n2, power_loss: true, restart_after: 50ms } }
      - { when: after-rename, end: cut }
";
    assert_equal("setup: []", &[LOAD, steps].concat(), 3, &["remove", "move"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_branch_with_a_trial_equals_its_run_from_the_start() {
    let system = "commands: { get: { run: [curl, -s, '10.0.0.1/k'] } }";
    let scenario = "workloads: [commands: { clients: 1, think: 300ms }]
faults: [{ between: 2s..5s, kill: { target: n1, restart_after: 300ms } }]";
    assert_equal(system, scenario, 1, &["trial"]);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_branch_of_any_generated_plan_equals_its_run_from_the_start() {
    let kinds = [
        "kill",
        "restart",
        "stop",
        "pause",
        "preempt",
        "load-spike",
        "load-idle",
        "partition",
        "flap",
        "reorder",
        "bandwidth",
        "delay",
        "loss",
        "reset-connections",
        "clock-jump",
        "clock-skew",
        "disk-slow",
        "disk-full",
        "disk-io-error",
        "disk-lose-unsynced",
        "disk-torn-write",
    ];
    let swarm = format!("swarm: {{ kinds: [{}] }}\n", kinds.join(", "));
    assert_equal("setup: []", &[LOAD, &swarm].concat(), 40, &kinds);
}
