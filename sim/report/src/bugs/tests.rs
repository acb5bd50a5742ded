//! Tests for the list of bugs and the wording of causes.

use super::*;
use crate::{
    Format, RunStatus, SelectedScenario, Sweep,
    result::{RunFinding, RunResult},
};
use squall_history::{FileChange, LostOperation, NodeId, SimTime};

fn trials(failed: u32, runs: u32) -> Trials {
    Trials { failed, runs }
}

fn needed(id: &str, need: &str, text: &str) -> NeededFault {
    NeededFault {
        id: id.into(),
        need: need.into(),
        text: text.into(),
        at_ns: 2_000_000_000,
        without: trials(0, 4),
        is_certain: true,
    }
}

/// Returns the cause of a file that is renamed without a sync.
fn unsynced_table(extent: Extent) -> Cause {
    let mut lost = LostOperation::new(SimTime(1_500_000_000), FileChange::Write, "tmp".into());
    (lost.node, lost.power_loss) = (NodeId(1), SimTime(2_000_000_000));
    (lost.renamed_to, lost.length) = (Some("table".into()), Some(9));
    let signature = Signature {
        needs: ["power-loss".to_string()].into(),
        files: [FileSite::of(&lost)].into(),
        place: [Place::Lost(FileSite::of(&lost))].into(),
    };
    let mut cause = Cause::new(signature, extent);
    cause.signature.place.retain(|_| extent != Extent::Partial);
    if extent == Extent::Complete {
        cause.faults = vec![needed("kill-2", "power-loss", "power loss on n1")];
        (cause.harmless, cause.lost) = (vec!["pause-1".into(), "kill-1".into()], vec![lost]);
        let (ext4, own) = (trials(3, 4), trials(4, 4));
        (cause.disk_model, cause.is_saved) = (Some(Ext4Test { ext4, own }), true);
    }
    cause
}

fn killed() -> Cause {
    let mut cause = Cause::new(Signature::default(), Extent::Complete);
    cause.signature.needs = ["failed-sync", "restart"].map(String::from).into();
    cause.faults = vec![
        needed(
            "disk-io-error-1",
            "failed-sync",
            "fail a sync of `log` on n1",
        ),
        needed("kill-1", "kill", "kill n1"),
    ];
    cause.kill_is_enough = true;
    cause
}

fn failed(seed: u32, kind: &str, cause: Option<Cause>) -> RunResult {
    let (status, seed) = (RunStatus::Invalid, seed.to_string());
    let mut run = RunResult::without_verdict("s", &seed, status, String::new());
    let mut finding = RunFinding::violation_of("log", kind, Some(3.0), format!("a {kind}"));
    finding.cause = cause.map(Box::new);
    run.findings.clear();
    run.file_under(finding);
    run.kept = Some(format!("reports/s/{seed}"));
    run
}

fn runs() -> Vec<RunResult> {
    vec![
        failed(0, "gap", Some(killed())),
        failed(1, "gap", Some(unsynced_table(Extent::Repeat))),
        failed(2, "gap", Some(unsynced_table(Extent::Complete))),
        failed(3, "gap", Some(unsynced_table(Extent::Complete))),
        failed(4, "gap", None),
        failed(5, "gap", Some(unsynced_table(Extent::Partial))),
        failed(6, "fork", None),
    ]
}

fn sweep_of(runs: impl IntoIterator<Item = RunResult>) -> Sweep {
    let mut sweep = Sweep::default();
    runs.into_iter().for_each(|run| _ = sweep.add_result(run));
    sweep
}

/// Returns the seeds of each bug, and after a plus those of its untested runs.
fn seeds(sweep: &Sweep) -> Vec<String> {
    let own = |bug: &Bug<'_>| Vec::from_iter(bug.runs.iter().map(|it| &*it.seed)).join(" ");
    let describe = |bug: &Bug<'_>| match &bug.untested {
        Some(untested) => format!("{} + {}", own(bug), own(untested)),
        None => own(bug),
    };
    sweep.bugs().iter().map(describe).collect()
}

fn text(cause: &Cause) -> String {
    cause.lines().iter().map(ToString::to_string).collect()
}

#[test]
fn runs_are_grouped_by_cause_and_untested_ones_are_not_another_bug() {
    let sweep = sweep_of(runs());
    let describe = |bug: &Bug<'_>| {
        let untested = bug.untested.as_ref().map_or(0, |it| it.count());
        let seed = bug.example.seed.parse::<u32>().unwrap();
        (bug.count(), seed, bug.is_tested(), untested)
    };
    assert_eq!(
        Vec::from_iter(sweep.bugs().iter().map(describe)),
        [(3, 2, true, 2), (1, 0, true, 0), (1, 6, false, 0)]
    );
}

#[test]
fn a_run_that_lacks_a_needed_fault_is_not_listed_under_that_bug() {
    let with_faults = |seed, classes: &[&str]| {
        let mut run = failed(seed, "gap", None);
        run.findings[0].fault_classes = Some(classes.iter().map(|it| it.to_string()).collect());
        run
    };
    let sweep = sweep_of([
        failed(0, "gap", Some(unsynced_table(Extent::Complete))),
        with_faults(1, &["power-loss", "restart"]),
        with_faults(2, &["restart"]),
        with_faults(3, &[]),
        failed(4, "gap", None),
    ]);
    assert_eq!(seeds(&sweep), ["2 3", "0 + 1 4"]);
    assert_eq!(sweep.distinct_failures(), 2);
}

#[test]
fn bugs_without_a_place_differ_by_their_faults_and_an_old_entry_covers_all() {
    let run = |place: Place| {
        failed(
            0,
            "gap",
            Some(Cause::new(Signature::at([place]), Extent::Complete)),
        )
    };
    let places = [
        Place::Needs("failed-sync"),
        Place::Needs("restart"),
        Place::General,
    ];
    let covered = |marked: Place| {
        let mut entry = crate::KnownFailure::default();
        entry.set_bug(run(marked).bug());
        let known = crate::KnownFailures::new(vec![entry], 0);
        places.clone().map(|it| run(it).is_known(&known))
    };
    assert_eq!(covered(places[0].clone()), [true, false, false]);
    assert_eq!(covered(places[1].clone()), [false, true, false]);
    assert_eq!(covered(Place::General), [false, false, true]);
    assert_eq!(covered(Place::Unknown), [true; 3]);
    let [sync, restart, general] = places.map(|it| run(it).bug().id());
    assert!(sync != restart && restart != general && sync != general);
    assert_eq!(general, run(Place::Unknown).bug().id());
}

/// Returns a run whose violations are given as `CHECKER/KIND`, in the order of their times.
fn with_violations(seed: u32, names: &[&str]) -> RunResult {
    let mut run = failed(seed, "gap", None);
    run.findings.clear();
    for (index, name) in names.iter().enumerate().rev() {
        let (checker, kind) = name.split_once('/').unwrap();
        run.file_under(RunFinding::violation_of(
            checker,
            kind,
            Some(index as f64),
            name.to_string(),
        ));
    }
    run
}

#[test]
fn each_independent_violation_has_an_entry_and_a_consequence_has_none() {
    for (names, entries) in [
        (&["linearizable/no-order", "liveness/no-writes"][..], 2),
        (&["linearizable/no-order", "no-panic/panic"], 2),
        (
            &[
                "linearizable/no-order",
                "available/gap",
                "liveness/no-writes",
            ],
            2,
        ),
        (
            &[
                "linearizable/no-order",
                "no-panic/panic",
                "liveness/no-writes",
            ],
            2,
        ),
        (&["linearizable/no-order", "watch/gap"], 1),
        (&["raft/vote", "watch/gap"], 1),
        (&["watch/gap", "raft/vote"], 2),
        (&["no-panic/panic", "liveness/not-served"], 1),
        (
            &[
                "raft/vote",
                "no-panic/panic",
                "linearizable/no-order",
                "liveness/not-served",
            ],
            1,
        ),
    ] {
        let mut sweep = sweep_of([with_violations(0, names)]);
        assert_eq!(
            (sweep.bugs().len(), sweep.failures().len()),
            (entries, 1),
            "{names:?}"
        );
        sweep.is_brief = true;
        let text = Format::TEXT.sweep(&sweep).unwrap();
        assert!(names.iter().all(|it| text.contains(it)), "{text}");
    }
}

#[test]
fn a_known_violation_has_no_entry_beside_a_new_one() {
    let names = ["linearizable/no-order", "liveness/no-writes"];
    for (known, new) in [(names[0], names[1]), (names[1], names[0])] {
        let mut entry = crate::KnownFailure::default();
        entry.fingerprints.push(known.into());
        let mut sweep = Sweep::with_known_failures(crate::KnownFailures::new(vec![entry], 0));
        sweep.add_result(with_violations(0, &names));
        assert_eq!(Vec::from_iter(sweep.bugs().iter().map(Bug::title)), [new]);
    }
}

#[test]
fn entries_are_merged_only_if_a_reduced_run_shows_one_as_a_consequence() {
    let (rule, crash, outage) = ("raft/vote", "no-panic/panic", "liveness/not-served");
    let read = "linearizable/no-order";
    for (first, second, entries) in [
        (&[rule][..], &[rule, crash][..], 1),
        (&[rule], &[crash], 2),
        // The crash came first.
        (&[rule], &[crash, rule], 2),
        (&[crash, outage], &[crash, outage], 1),
        (&[crash], &[crash, outage], 2),
        (&[read, outage], &[read, outage], 2),
    ] {
        let mut sweep = Sweep::default();
        let own = *second.iter().rfind(|it| **it != first[0]).unwrap();
        for (seed, name, reduced) in [(0, first[0], first), (1, own, second)] {
            let mut run = with_violations(seed, &[name]);
            let mut cause = Cause::new(Signature::at([Place::Error]), Extent::Complete);
            cause.is_saved = true;
            run.findings[0].cause = Some(cause.into());
            let violation = |(at, name): (usize, &&str)| {
                let (checker, kind) = name.split_once('/').unwrap();
                serde_json::json!({
                    "checker": checker, "kind": kind, "summary": "", "at_ns": at,
                    "suspects": [], "faults": 0, "story": [],
                })
            };
            let violations = Vec::from_iter(reduced.iter().enumerate().map(violation));
            let summary = serde_json::json!({ "format": 1, "violations": violations });
            let summary = serde_json::from_value(summary).unwrap();
            sweep
                .failure_summaries
                .insert(format!("reports/s/{seed}/cause"), summary);
            sweep.add_result(run);
        }
        let bugs = sweep.bugs();
        assert_eq!(bugs.len(), entries, "{first:?} {second:?}");
        if entries == 1 {
            assert_eq!((bugs[0].count(), bugs[0].example.group()), (2, first[0]));
        }
    }
}

#[test]
fn rejections_of_the_same_lost_data_are_one_entry() {
    let entries = |names: [&str; 2], cause: &dyn Fn() -> Cause| {
        let run = |(seed, name): (u32, &str)| {
            let mut run = with_violations(seed, &[name]);
            run.findings[0].fingerprint += &format!("/message-{seed}");
            run.findings[0].cause = Some(cause().into());
            run
        };
        seeds(&sweep_of((0..).zip(names).map(run)))
    };
    let (refusal, loss) = ("no-panic/refusal", || unsynced_table(Extent::Complete));
    assert_eq!(entries([refusal, refusal], &loss), ["0 1"]);
    assert_eq!(entries([refusal, "no-panic/panic"], &loss).len(), 2);
    let error = || Cause::new(Signature::at([Place::Error]), Extent::Complete);
    assert_eq!(entries([refusal, refusal], &error).len(), 2);
}

#[test]
fn a_summary_explains_a_run_that_counts_twice_and_an_id_without_a_cause() {
    let run = with_violations(0, &["linearizable/no-order", "no-panic/panic"]);
    let mut sweep = sweep_of([run]);
    sweep.is_brief = true;
    let text = Format::TEXT.sweep(&sweep).unwrap();
    assert!(text.contains("1 run has several violations"), "{text}");
    assert_eq!(
        text.matches("any bug with this symptom").count(),
        1,
        "{text}"
    );
}

#[test]
fn the_order_of_the_records_does_not_matter() {
    let whole = sweep_of(runs());
    for first in 0..runs().len() {
        let mut all = runs();
        all.reverse();
        all.rotate_left(first);
        let stored = |run: RunResult| RunResult::from_line(run.to_line().as_bytes()).unwrap();
        assert_eq!(sweep_of(all.into_iter().map(stored)).bugs(), whole.bugs());
    }
}

#[test]
fn a_cause_states_what_was_tested_apart_from_what_was_not() {
    let mut posix = unsynced_table(Extent::Complete);
    let (ext4, own) = (trials(0, 4), trials(4, 4));
    posix.disk_model = Some(Ext4Test { ext4, own });
    let mut rare = posix.clone();
    rare.faults[0].is_certain = false;
    rare.faults.push(NeededFault {
        is_certain: false,
        ..needed("pause-2", "outage", "pause n1")
    });
    let own = trials(1, 4);
    rare.disk_model = Some(Ext4Test { ext4, own });
    let mut partial = Cause::new(Signature::default(), Extent::Partial);
    (partial.harmless, partial.untested) = (vec!["a".into()], vec!["b".into(), "c".into()]);
    let all = [
        unsynced_table(Extent::Complete),
        unsynced_table(Extent::Repeat),
        posix,
        rare,
        killed(),
        partial,
        Cause::new(Signature::default(), Extent::Complete),
    ];
    insta::assert_snapshot!(all.each_ref().map(text).join("\n"));
}

#[test]
fn every_format_lists_the_bugs_with_their_causes() {
    let sweep = sweep_of(runs());
    let render = |name| Format::named(name).unwrap().sweep(&sweep).unwrap();
    insta::assert_snapshot!(["text", "github", "markdown"].map(render).join("\n"));
    let id = sweep.bugs()[0].key.id();
    for format in ["wide", "html", "junit", "json"] {
        let report = render(format);
        for part in [
            id.as_str(),
            "needs a failed sync and a kill",
            "write tmp (then renamed to table)",
            "replay reports/s/2/cause",
            "2 more runs with this symptom were not tested",
            if format == "json" {
                "\"no_run_passed\":true"
            } else {
                "NO RUN PASSED"
            },
        ] {
            assert!(report.contains(part), "{format} lacks `{part}`: {report}");
        }
    }
}

#[test]
fn plans_and_probes_are_not_samples_of_the_failure_rate() {
    let passed = |scenario: &str, seed: String| {
        let mut run = RunResult::without_verdict(scenario, &seed, RunStatus::Valid, String::new());
        run.findings.clear();
        run
    };
    let seeds = |scenario| (0..12).map(move |seed| passed(scenario, seed.to_string()));
    let probe = passed("s", "probe-value-size".into());
    let mut sweep = sweep_of(seeds("s").chain(seeds("regression")).chain([probe]));
    let select = |name: &str, is_plan| SelectedScenario {
        scenario: name.into(),
        file: (format!("{name}.yaml"), is_plan),
        canary: None,
        sometimes: vec![],
        checkers: vec![],
        faults: vec![],
        seeds: 12,
    };
    sweep.selected = vec![select("regression", true), select("s", false)];
    assert!(
        sweep.summary().contains("below 25 %"),
        "{}",
        sweep.summary()
    );
    for seed in ["0", "1"] {
        let key = ("s".to_string(), seed.to_string());
        sweep.context.plan_files.insert(key, "plan.yaml".into());
    }
    assert!(
        sweep.summary().contains("below 30 %"),
        "{}",
        sweep.summary()
    );
    assert_eq!(sweep.no_pass_notice(), None);
}
