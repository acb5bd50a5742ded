//! Tests that reports and `explain` name the node and the step that broke Raft's rules.

use crate::{
    empty_runs::Project,
    support::{files_below, in_parallel, parse, scenario, scenarios, squall},
};
use serde_json::Value;
use squall_history::{Entry, EntryKind, NodeId, Observation, Role, SimTime, View};
use squall_judge::{Blame, Verdict, check_all};
use squall_run::{Pack, run};
use squall_scenario::plan;
use std::{fs, sync::Arc};

/// The role of the guilty node just before its step. It is `None` for a node that was down.
type RoleBefore = Option<Role>;

const LEADER: RoleBefore = Some(Role::Leader);
const CANDIDATE: RoleBefore = Some(Role::Candidate);
const FOLLOWER: RoleBefore = Some(Role::Follower);
const RECOVERS: &str = "recovers its state after a restart";
const READS: &str = "allows, as leader of term";

/// Each planted bug that `raft` detects, with the role and the step in which its faulty code acts.
const GUILTY_STEPS: [(&str, RoleBefore, &str); 22] = [
    ("ack-before-sync", FOLLOWER, "acknowledges its log"),
    ("candidate-lies", CANDIDATE, "requests votes"),
    ("commit-old-term", LEADER, "announces, as leader of term"),
    ("committed-id-first", None, RECOVERS),
    ("failed-sync-retried", None, RECOVERS),
    ("forget-vote", None, RECOVERS),
    ("keep-conflicting-suffix", FOLLOWER, "appends index"),
    ("leader-restore", FOLLOWER, "is leader of term"),
    ("no-dir-sync", None, RECOVERS),
    ("read-index-from-applied", LEADER, READS),
    ("recover-one-too-few", None, RECOVERS),
    ("retained-leader", LEADER, READS),
    ("second-restart-loses-vote", None, RECOVERS),
    ("silent-after-write", LEADER, READS),
    ("snapshot-keeps-members", FOLLOWER, "installs a snapshot"),
    ("stale-contact", LEADER, READS),
    ("stale-vote-counts", CANDIDATE, "is leader of term"),
    ("truncate-eagerly", FOLLOWER, "truncates its log"),
    ("truncate-one-too-many", FOLLOWER, "truncates its log"),
    ("truncation-not-logged", None, RECOVERS),
    ("vote-error-ignored", None, RECOVERS),
    ("wal-accepts-torn-tail", None, RECOVERS),
];

/// Figure 8 of the Raft paper, as release 0c36d01e shrank it.
const FIGURE_8: &str = include_str!("blame/figure-8.yaml");

fn role_before(history: &[Entry], blame: &Blame) -> RoleBefore {
    let earlier = history.iter().take_while(|entry| **entry != blame.step);
    earlier.fold(None, |before, entry| match &entry.what {
        EntryKind::Node { node, saw } if *node == blame.node => match saw {
            Observation::Role { role, .. } => Some(*role),
            Observation::Stopped => None,
            _ => before,
        },
        _ => before,
    })
}

/// Returns the first plan of the canary of `bug` that breaks a rule of `raft`, with the blame and
/// the guilty node's role.
fn first_failure(bug: &str) -> (String, Blame, RoleBefore) {
    let text = fs::read_to_string(scenario(&format!("canary/{bug}.yaml"))).unwrap();
    let canary = parse(bug, text.split("\nexpect:").next().unwrap()).unwrap();
    let failure = (0..100).find_map(|seed| {
        let plan = plan(&canary, seed);
        let history = run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
        let only = ["raft".to_string()];
        let verdicts = check_all(&View::new(&history), &only, squall_etcd::Etcd.checkers());
        let (_, Verdict::Invalid(witness)) = verdicts.into_iter().next()? else {
            return None;
        };
        let blame = *witness.blame.unwrap();
        let role = role_before(&history, &blame);
        Some((plan.to_yaml_text(), blame, role))
    });
    failure.unwrap_or_else(|| panic!("`raft` does not detect {bug}"))
}

/// Checks that `explain` blames `node` at the time `at`, and suggests a trace with messages that holds
/// that time. Returns its sentences on the step.
fn assert_explained(project: &Project, budget: &str, node: NodeId, at: SimTime) -> String {
    let args = [
        "explain", "s.yaml", "--json", "--jobs", "1", "--budget", budget,
    ];
    let explained: Value = serde_json::from_slice(&squall(project.path(), &args).stdout).unwrap();
    assert_eq!(
        explained["guilty"]["node"],
        node.to_string(),
        "{explained:#}"
    );
    let window = explained["trace"].as_str().unwrap();
    let seconds = |time: &str| time.trim_end_matches('s').parse::<f64>().unwrap();
    let (from, to) = window.split_once("..").unwrap();
    assert!(
        (seconds(from)..seconds(to)).contains(&at.as_secs_f64()),
        "{at} is not in {window}"
    );
    let trace = squall(project.path(), &["replay", "s.yaml", "--trace", window]);
    let trace = String::from_utf8(trace.stdout).unwrap();
    assert!(trace.contains(&format!("s {node} ")), "{window}:\n{trace}");
    explained["guilty"]["lines"].to_string()
}

#[test]
fn every_canary_of_raft_has_a_guilty_step_in_the_table() {
    for path in files_below(&scenarios().join("canary")) {
        let bug = path.file_stem().unwrap().to_str().unwrap();
        let is_listed = GUILTY_STEPS.iter().any(|(listed, ..)| *listed == bug);
        let is_of_raft = fs::read_to_string(&path)
            .unwrap()
            .contains("violation: raft");
        assert!(is_listed || !is_of_raft, "add {bug} to GUILTY_STEPS");
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_each_planted_bug_is_blamed_on_the_step_of_its_faulty_code() {
    in_parallel(GUILTY_STEPS, |(bug, role, step)| {
        let (plan, blame, found_role) = first_failure(bug);
        assert_eq!(found_role, role, "{bug}: {blame:?}");
        let project = Project::new();
        project.write("s.yaml", &plan);
        let guilt = format!("{} broke the rule at", blame.node);
        let step = format!("with this step: {step}");
        project.expect("replay s.yaml", 1, &[&guilt, &step]);
        let lines = assert_explained(&project, "1k-units", blame.node, blame.step.t);
        assert!(
            lines.contains(&guilt) && lines.contains(&step),
            "{bug}: {lines}"
        );
    });
}

#[test]
#[ignore = "slow; CI runs it"]
fn figure_8_is_blamed_on_the_leader_that_commits_and_not_on_the_next_one() {
    let project = Project::new();
    project.write("s.yaml", FIGURE_8);
    let parts = [
        "n1 broke the rule at 1.918s with this step: announces, as leader of term 4, that index 1 of term 2",
        "the damage followed at 3.618s: n3 became leader of term 5",
    ];
    project.expect("replay s.yaml", 1, &parts);
    project.expect("sweep s.yaml --cause-share 0% --recheck 0%", 1, &parts);
    let lines = assert_explained(&project, "10k-units", NodeId(1), SimTime(1_918_005_000));
    assert!(parts.iter().all(|part| lines.contains(part)), "{lines}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn files_that_name_the_damage_still_match_its_guilty_step() {
    let project = Project::new();
    project.write("s.yaml", FIGURE_8);
    for (entry, code) in [
        ("fingerprint: raft/leader-completeness", 0),
        (
            "cause: { manifestation: raft/leader-completeness, place: rule }",
            0,
        ),
        ("fingerprint: raft/log-matching", 1),
    ] {
        let entry = format!("{{ {entry}, link: T-1, until: 2999-01-01 }}");
        project.write(
            "known.yaml",
            &format!("format: 1\nknown_failures: [{entry}]\n"),
        );
        project.expect(
            "sweep s.yaml --known-failures known.yaml --recheck 0% --cause-share 0%",
            code,
            &[],
        );
    }
    let regression = "regression: { attempts: 1, violation: raft/leader-completeness }";
    project.write("kept.yaml", &format!("{FIGURE_8}{regression}\n"));
    project.expect("verify kept.yaml --count 1", 1, &["NOT FIXED"]);
}
