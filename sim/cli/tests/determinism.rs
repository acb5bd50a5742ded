//! The same plan gives the same run, bit for bit: again in this process, from its printed form, in
//! another thread beside others, and in another process.

use crate::support::{in_parallel, parse};
use squall_history::{Entry, EntryKind, SimTime, digest_of};
use squall_run::{Otherwise, To, run, run_otherwise, run_to, run_traced};
use squall_scenario::{Plan, Scenario, plan};
use std::{path::Path, process::Command, sync::Arc};

fn scenario() -> Scenario {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios/nightly/swarm-kv.yaml");
    let source = std::fs::read_to_string(path)
        .unwrap()
        .replace("duration: 15s", "duration: 6s");
    parse("swarm-kv.yaml", &source).unwrap()
}

fn digest(plan: &Plan) -> String {
    let run = run(plan, Arc::new(squall_etcd::Etcd)).unwrap();
    assert_eq!(run.digest, digest_of(&run.history));
    assert!(
        run.history.len() > 500,
        "a run of {} lines proves little",
        run.history.len()
    );
    run.digest
}

#[test]
fn the_same_plan_gives_the_same_digest_everywhere() {
    same_digest_everywhere(1);
}

#[test]
#[ignore = "exhaustive; CI runs it"]
fn full_the_same_plan_gives_the_same_digest_everywhere() {
    let digests: std::collections::BTreeSet<String> = in_parallel(0..3, same_digest_everywhere)
        .into_iter()
        .collect();
    assert_eq!(digests.len(), 3, "different seeds are different runs");
}

/// Runs the plan of `seed` in every way, and returns the digest that all runs share.
fn same_digest_everywhere(seed: u64) -> String {
    let dir = tempfile::tempdir().unwrap();
    let plan = plan(&scenario(), seed);
    let first = digest(&plan);
    assert_eq!(digest(&plan), first, "seed {seed}: again");
    let printed = plan.to_yaml_text();
    assert_eq!(
        digest(&Plan::try_from(parse("plan", &printed).unwrap()).unwrap()),
        first,
        "seed {seed}: from its printed form"
    );
    let beside: Vec<String> = std::thread::scope(|scope| {
        let running: Vec<_> = (0..2).map(|_| scope.spawn(|| digest(&plan))).collect();
        running.into_iter().map(|r| r.join().unwrap()).collect()
    });
    assert_eq!(
        beside,
        [first.clone(), first.clone()],
        "seed {seed}: beside another run"
    );

    let file = dir.path().join(format!("plan-{seed}.yaml"));
    std::fs::write(&file, printed).unwrap();
    let out = Command::new(env!("CARGO_BIN_EXE_squall"))
        .args(["replay", "--json"])
        .arg(&file)
        .current_dir(dir.path())
        .output()
        .unwrap();
    let json: serde_json::Value =
        serde_json::from_slice(&out.stdout).unwrap_or_else(|e| panic!("{e}: {out:?}"));
    assert_eq!(
        json["digest"],
        first.as_str(),
        "seed {seed}: in another process, another directory"
    );
    first
}

#[test]
fn whoever_listens_changes_nothing_and_hears_every_write() {
    let plan = plan(&scenario(), 1);
    let (run, told) =
        run_traced(&plan, Arc::new(squall_etcd::Etcd), SimTime(0), SimTime::MAX).unwrap();
    assert_eq!(run.digest, digest(&plan));
    let mut writes = 0;
    for entry in &run.history {
        let EntryKind::Invoke { client, ask, .. } = &entry.what else {
            continue;
        };
        // `put k1 = c1-7`: each value is written once. A long one is `c1-7~`, and what makes it long.
        let asked = ask.to_string();
        let Some(value) = asked
            .strip_prefix("put ")
            .and_then(|put| put.split(" = ").nth(1))
        else {
            continue;
        };
        let value = value.split([' ', '~']).next().unwrap();
        let is_asked = |text: &str| {
            text.starts_with("key ")
                && ['"', '~']
                    .iter()
                    .any(|end| text.contains(&format!("\"{value}{end}")))
        };
        assert!(
            told.iter()
                .any(|told| told.from.to_string() == client.to_string() && is_asked(&told.text)),
            "nobody heard `{asked}`"
        );
        writes += 1;
    }
    assert!(writes > 50, "{writes} writes prove little");
    let replicated = |told: &&squall_run::Told| {
        told.about == "Raft/Append" && told.text.contains("entries [{term")
    };
    assert!(
        told.iter().filter(replicated).count() > writes,
        "what is replicated is told, too"
    );
    assert!(
        told.iter()
            .any(|told| told.to == To::Log && told.about == "INFO"),
        "the nodes log"
    );
}

#[test]
fn a_run_that_ends_earlier_is_the_same_up_to_there_and_shows_what_its_nodes_hold() {
    let plan = plan(&scenario(), 1);
    let whole = run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
    let at = SimTime(3_000_000_000);
    let (part, moment) = run_to(&plan, Arc::new(squall_etcd::Etcd), at).unwrap();
    let before = whole.iter().take_while(|entry| entry.t < at).count();
    assert!(
        before > 100 && part.history.len() >= before && whole.starts_with(&part.history),
        "{before} of {}",
        part.history.len()
    );
    let (holdings, on_the_wire) = moment.expect("the run goes on after that");
    assert!(
        !on_the_wire.is_empty()
            && on_the_wire
                .iter()
                .all(|told| told.at <= at && told.arrived.is_none())
    );
    let held = holdings.services.values().filter(|holds| {
        holds["keys"]
            .as_object()
            .is_some_and(|keys| !keys.is_empty())
    });
    assert!(held.count() >= 2, "{holdings:?}");
    assert!(
        run_to(&plan, Arc::new(squall_etcd::Etcd), SimTime(600_000_000_000))
            .unwrap()
            .1
            .is_none(),
        "it was over by then"
    );
}

#[test]
fn what_is_drawn_anew_changes_nothing_before() {
    let plan = plan(&scenario(), 2);
    let whole = run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
    let from = SimTime(3_000_000_000);
    let anew = |seed| {
        let otherwise = Otherwise {
            drawn_anew: Some((from, seed)),
            ..Default::default()
        };
        run_otherwise(&plan, Arc::new(squall_etcd::Etcd), otherwise, None)
            .unwrap()
            .history
    };
    let before = whole.iter().take_while(|entry| entry.t < from).count();
    assert!(before > 100, "{before} entries prove little");
    let (one, other) = (anew(1), anew(2));
    assert!(
        one[..before] == whole[..before] && other[..before] == whole[..before],
        "the past is the same"
    );
    assert!(
        one != whole && one != other,
        "the future is another one each time"
    );
    assert!(anew(1) == one, "and the same each time with the same key");
}

#[test]
fn once_the_clients_have_left_only_the_last_reads_are_asked() {
    let plan = plan(&scenario(), 2);
    let whole = run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
    let at = SimTime(3_000_000_000);
    let otherwise = Otherwise {
        clients_leave: Some(at),
        ..Default::default()
    };
    let left = run_otherwise(&plan, Arc::new(squall_etcd::Etcd), otherwise, None)
        .unwrap()
        .history;
    let before = whole.iter().take_while(|entry| entry.t < at).count();
    assert!(
        before > 100 && left[..before] == whole[..before],
        "{before} entries are the same until then"
    );
    let last = left
        .iter()
        .position(|entry| matches!(entry.what, EntryKind::FinalReads))
        .expect("it comes to its end");
    let asks = |entries: &[Entry]| {
        entries
            .iter()
            .filter(|entry| matches!(entry.what, EntryKind::Invoke { .. }))
            .count()
    };
    assert_eq!(asks(&left[before..last]), 0, "nobody is left who asks");
    assert!(asks(&left[last..]) > 0 && asks(&whole[before..]) > asks(&left[last..]));
    let unanswered = |entry: &Entry| matches!(&entry.what, EntryKind::Info { why, .. } if why == "its client was killed");
    assert!(
        left[before..last].iter().any(unanswered),
        "somebody was waiting"
    );
}
