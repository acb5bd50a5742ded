//! Tests of marking, covering and tracking failures by their causes and rates.

use super::*;
use crate::{
    Format, RunStatus, SelectedScenario, Sweep,
    bugs::{Cause, Extent, FileSite, Place, Signature},
    result::{RunFinding, RunResult},
};
use squall_judge::SymptomKind;

/// Returns a violation whose cause is the loss of `file`, or was not tested if that is empty.
fn violation(name: &str, file: &str) -> RunFinding {
    let (checker, kind) = name.split_once('/').unwrap();
    let mut finding = RunFinding::violation_of(checker, kind, Some(1.0), "wrong".into());
    let signature = Signature {
        needs: ["power-loss".to_string()].into(),
        files: [FileSite::Contents(file.into())].into(),
        place: [Place::Lost(FileSite::Contents(file.into()))].into(),
    };
    finding.cause = (!file.is_empty()).then(|| Cause::new(signature, Extent::Complete).into());
    finding
}

fn lost(file: &str) -> Vec<RunFinding> {
    vec![violation("a/lost", file)]
}

fn run(seed: usize, findings: &[RunFinding]) -> RunResult {
    let mut run = RunResult::without_verdict("s", &seed.to_string(), RunStatus::Valid, "".into());
    run.findings = findings.to_vec();
    run.fingerprint = findings.first().map(|it| it.fingerprint.clone());
    if !findings.is_empty() {
        run.verdict = RunStatus::Invalid;
    }
    run
}

type Failures = [(usize, Vec<RunFinding>)];

/// A history, whose marks are the known failures.
#[derive(Default)]
struct Job(NightlyHistory);

impl Job {
    fn known(&self) -> KnownFailures {
        let mut known = KnownFailures::new(self.0.marks(), 0);
        self.0.share_rates(&mut known);
        known
    }

    /// Adds a nightly run with 40 seeds, of which the given numbers have the given findings.
    fn night(&mut self, failures: &Failures) -> Sweep {
        self.night_of(&[("s", failures)])
    }

    /// Like [`Job::night`], with several scenarios.
    fn night_of(&mut self, scenarios: &[(&str, &Failures)]) -> Sweep {
        let mut sweep = Sweep::with_known_failures(self.known());
        for (name, failures) in scenarios {
            sweep.selected.push(SelectedScenario {
                scenario: name.to_string(),
                file: (format!("{name}.yaml"), false),
                canary: None,
                sometimes: vec![],
                checkers: vec![],
                faults: vec![],
                seeds: 40,
            });
            let mut failures =
                (failures.iter()).flat_map(|(count, it)| std::iter::repeat_n(it, *count));
            // The failures beyond the seeds are those of reruns with a bug masked.
            for seed in 0..failures.clone().count().max(40) {
                let mut run = run(seed, failures.next().map_or(&[], |it| it));
                run.scenario = name.to_string();
                if seed >= 40 {
                    run.seed = format!("{}-masked1", seed - 40);
                    run.note_hidden_by(&[], "", "");
                }
                sweep.add_result(run);
            }
        }
        let night = NightlyRun {
            at: self.0.sorted().0.len() as u64,
            ..NightlyRun::of(&sweep, str::to_string)
        };
        self.read(&NightlyHistory::line(&night, &sweep));
        sweep
    }

    fn read(&mut self, line: &str) {
        assert_eq!(self.0.read(line.as_bytes()), Ok(vec![]));
    }

    fn mark(&mut self, name: &str) -> Marking {
        let template = KnownFailure {
            link: "T-1".into(),
            until: 9,
            ..KnownFailure::default()
        };
        let marking = self.0.marking(name, &template, false, 0).unwrap();
        for entry in marking.entries.iter().chain(&marking.consequences) {
            let line = mark_line(entry, &marking.fingerprint);
            let mark: serde_json::Value = serde_json::from_str(&line).unwrap();
            let expected = entry.fingerprints.first().unwrap_or(&marking.fingerprint);
            assert_eq!(mark["known"]["fingerprint"], *expected);
            self.read(&line);
            assert!(self.0.marks().contains(entry), "{line}");
        }
        self.0.apply(&self.known());
        marking
    }

    /// Returns the scenarios, the status and the count of each bug.
    fn rows(&self) -> Vec<String> {
        let (nights, marks) = self.0.sorted();
        let describe = |row: &BugRow<'_>| {
            let Finding { status, count, .. } = row.finding;
            format!("{} {} {count}", row.describe_scenarios(), status.as_str())
        };
        let findings = self.0.findings(&nights, &marks, 0);
        bug_rows(&self.0, &nights, &findings)
            .iter()
            .map(describe)
            .collect()
    }

    /// Returns the lost file, the status and the count of each finding.
    fn table(&self) -> Vec<String> {
        let (nights, marks) = self.0.sorted();
        let row = |it: &Finding<'_>| {
            let bug = it.last.bug.iter();
            let file = bug
                .flat_map(|it| &it.signature)
                .flat_map(Signature::lost_sites)
                .next();
            let file = file.map_or("untested".into(), String::from);
            let (file, known) = (
                file.trim_start_matches("contents of "),
                it.known.map_or("", |_| " known"),
            );
            format!("{file} {} {}{known}", it.status.as_str(), it.count)
        };
        self.0
            .findings(&nights, &marks, 0)
            .iter()
            .map(row)
            .collect()
    }
}

#[test]
fn a_marked_bug_hides_no_other_cause_and_no_untested_run() {
    let mut job = Job::default();
    job.night(&[(4, lost("table")), (2, lost("index"))]);
    job.mark(&lost("table")[0].bug().id());
    let sweep = job.night(&[(4, lost("table")), (3, lost("log")), (1, lost(""))]);
    assert_eq!((sweep.known_runs(), sweep.failures().len()), (4, 4));
    let note = |seed| {
        sweep
            .failed_result("s", seed)
            .unwrap()
            .notes()
            .next()
            .unwrap()
    };
    assert!(note("4").ends_with("has another `cause`") && note("7").ends_with("was not tested"));
    assert_eq!(
        job.table(),
        [
            "log new 3",
            "untested new 1",
            "index quiet 2",
            "table ongoing 8 known"
        ]
    );
    let marking = job.mark("a/lost");
    assert_eq!((marking.entries.len(), marking.untested), (2, 1));
    assert_eq!(job.known().bugs().len(), 3);
    assert_eq!(job.0.sorted().1, [], "no mark may be read as a wide one");
}

#[test]
fn a_marked_bug_covers_only_the_findings_that_it_explains() {
    let undecided = RunFinding::undecided("durable", "no final read".into());
    let later = RunFinding {
        is_later: true,
        at_s: Some(2.0),
        ..violation("a/lost", "")
    };
    let with = |other: RunFinding| vec![violation("a/lost", "table"), other];
    let mut job = Job::default();
    job.night(&[
        (1, with(undecided.clone())),
        (1, with(violation("b/late", ""))),
    ]);
    job.mark("a/lost");
    for (findings, new) in [
        (with(undecided.clone()), None),
        (with(violation("b/late", "")), None),
        (with(later), None),
        (with(violation("c/other", "table")), None),
        (with(violation("c/other", "log")), Some(1)),
        (with(violation("c/other", "")), Some(1)),
        (vec![undecided], Some(0)),
        (vec![violation("b/late", "")], Some(0)),
    ] {
        assert_eq!(
            run(0, &findings).first_new_finding(&job.known()),
            new,
            "{findings:?}"
        );
    }
}

#[test]
fn a_known_rule_covers_its_consequences_but_nothing_that_came_first() {
    let at = |name, at_s, is_later| RunFinding {
        at_s: Some(at_s),
        is_later,
        ..violation(name, "")
    };
    let mut known = KnownFailures::default();
    for name in ["raft/vote", "watch/gap"] {
        let mut entry = KnownFailure::default();
        entry.set_bug(at(name, 1.0, false).bug());
        known.entries.push(entry);
    }
    for (findings, new) in [
        (
            [
                at("raft/vote", 1.0, false),
                at("no-panic/panic", 2.0, false),
            ],
            None,
        ),
        (
            [
                at("raft/vote", 2.0, false),
                at("no-panic/panic", 1.0, false),
            ],
            Some(1),
        ),
        (
            [at("raft/log", 1.0, false), at("raft/vote", 2.0, true)],
            Some(0),
        ),
        (
            [at("watch/gap", 2.0, false), at("watch/order", 1.0, true)],
            None,
        ),
        (
            [
                at("watch/gap", 1.0, false),
                at("no-panic/panic", 2.0, false),
            ],
            Some(1),
        ),
        (
            [at("watch/gap", 1.0, false), at("lease/early", 2.0, false)],
            Some(1),
        ),
    ] {
        let mut run = run(0, &findings);
        assert!(run.first_new_finding(&known).is_some(), "{findings:?}");
        // The reruns tie every violation to the known one that they can.
        if let Some(origin) = run.untested_origin(&known) {
            let mut cause = Cause::new(Signature::at([Place::Rule]), Extent::Repeat);
            let all = findings
                .iter()
                .map(|finding| finding.manifestation().to_string());
            cause.consequences = Some(all.collect());
            run.findings[origin].cause = Some(cause.into());
        }
        assert_eq!(run.first_new_finding(&known), new, "{findings:?}");
    }
}

#[test]
fn a_bug_continues_the_finding_of_its_fingerprint() {
    let mut job = Job::default();
    job.night(&[(9, lost(""))]);
    job.night(&[(8, lost("table")), (1, lost("log"))]);
    assert_eq!(job.table(), ["log new 1", "table ongoing 17"]);
    job.night(&[(9, lost(""))]);
    assert_eq!(
        job.table(),
        ["untested ongoing 18", "table quiet 17", "log quiet 1"]
    );
    job.night(&[(8, lost("table"))]);
    assert_eq!(
        job.table(),
        ["table ongoing 25", "untested quiet 18", "log quiet 1"]
    );
}

#[test]
fn a_jump_fails_every_night_until_the_rate_is_accepted() {
    for (file, is_released) in [("table", false), ("", false), ("", true)] {
        let mut job = Job::default();
        job.night(&[(4, lost(file))]);
        if is_released {
            job.read(r#"{"known":{"fingerprint":"a/lost","link":"T-1","until":9}}"#)
        } else {
            _ = job.mark("a/lost")
        }
        assert!(job.night(&[(9, lost(file))]).passed());
        for status in ["regressed 53", "ongoing 93", "ongoing 133"] {
            let sweep = job.night(&[(40, lost(file))]);
            assert!(job.table()[0].ends_with(status), "{:?}", job.table());
            assert_eq!(sweep.worst(), Some(RunStatus::Invalid));
            for format in [
                Format::TEXT,
                Format::JSON,
                Format::JUNIT,
                Format::MARKDOWN,
                Format::GITHUB,
                Format::HTML,
            ] {
                let report = format.sweep(&sweep).unwrap();
                assert!(report.contains("jumped to 40 of 40 runs"), "{report}");
            }
        }
        job.mark("a/lost");
        assert!(job.night(&[(40, lost(file))]).passed());
        assert!(job.table()[0].ends_with("known"));
    }
}

#[test]
fn a_bug_has_one_row_and_is_not_resolved_while_any_scenario_has_it() {
    let (mut job, fails) = (Job::default(), [(9, lost("table"))]);
    let mut night = |a: &Failures, b: &Failures, c: &Failures| {
        job.night_of(&[("a", a), ("b", b), ("c", c)]);
        job.rows()
    };
    assert_eq!(night(&fails, &[], &[]), ["a new 9"]);
    assert_eq!(night(&[], &fails, &[]), ["b and 1 more ongoing 18"]);
    assert_eq!(night(&fails, &fails, &[]), ["a and 1 more ongoing 36"]);
    assert!(night(&[], &[], &[])[0].ends_with("resolved 36"));
    assert_eq!(night(&[], &[], &fails), ["c and 2 more regressed 45"]);
}

#[test]
fn untested_runs_have_their_own_row_only_if_they_cannot_have_the_bug() {
    for (class, expected) in [
        ("power-loss", &["s new 5"][..]),
        ("restart", &["s new 3", "s new 2"]),
    ] {
        let (mut job, mut untested) = (Job::default(), lost(""));
        untested[0].fault_classes = Some([class.to_string()].into());
        job.night(&[(3, lost("table")), (2, untested)]);
        assert_eq!(job.rows(), expected);
    }
}

#[test]
fn the_mark_of_a_violation_does_not_cover_an_independent_one() {
    let both = vec![
        violation("a/lost", "table"),
        violation("liveness/no-writes", ""),
    ];
    let mut job = Job::default();
    job.night(&[(2, both.clone())]);
    assert_eq!(job.rows(), ["s new 2", "s new 2"]);
    assert_eq!(job.mark("a/lost").consequences, []);
    assert_eq!(run(0, &both).first_new_finding(&job.known()), Some(1));
}

#[test]
fn a_bug_without_a_place_continues_the_history_of_an_earlier_release() {
    let at = |place| {
        let mut findings = lost("");
        findings[0].cause = Some(Cause::new(Signature::at([place]), Extent::Complete).into());
        findings
    };
    let mut job = Job::default();
    job.night(&[(9, at(Place::Unknown))]);
    job.night(&[(9, at(Place::Needs("restart")))]);
    assert_eq!(job.rows(), ["s ongoing 18"]);
}

#[test]
fn a_known_consequence_has_no_row_of_its_own() {
    let runs = [(
        2,
        vec![violation("a/lost", "table"), violation("b/late", "")],
    )];
    let mut job = Job::default();
    job.night(&runs);
    job.mark("a/lost");
    assert!(job.night(&runs).passed());
    assert_eq!(job.rows(), ["s ongoing 4"]);
}

#[test]
fn a_plan_that_was_saved_from_a_masked_run_is_an_ordinary_run() {
    let mut job = Job::default();
    let mut sweep = Sweep::of(Job::default().night(&[]).selected, []);
    let mut result = run(0, &lost("log"));
    result.seed = "3-masked1".into();
    sweep.add_result(result);
    let night = NightlyRun::of(&sweep, str::to_string);
    assert_eq!(night.scenarios["s"].runs, 1);
    job.read(&NightlyHistory::line(&night, &sweep));
    assert_eq!(job.rows(), ["s new 1"]);
}

#[test]
fn masked_runs_count_in_no_rate() {
    let mut job = Job::default();
    let seeds = [(36, lost("header")), (4, lost("log"))];
    let with_reruns = [&seeds[..], &[(36, lost("log"))]].concat();
    job.night(&seeds);
    job.mark("a/lost");
    assert!(job.night(&with_reruns).passed());
    let marking = job.mark(&lost("log")[0].bug().id());
    assert_eq!(marking.entries[0].rates["s"].failed, 4);
    assert!(!job.night(&[(40, lost("log"))]).passed());
}

#[test]
fn runs_that_end_in_a_bug_do_not_resolve_the_one_behind_it() {
    let crash = |file| vec![violation("b/crash", file)];
    let masked = [(40, crash("header")), (40, lost("log"))];
    for (first, file) in [
        (&masked[..], "header"),
        (&masked[..], ""),
        (&masked[1..], "header"),
    ] {
        let mut job = Job::default();
        job.night(first);
        job.night(&[(40, crash(file))]);
        assert!(
            job.table().contains(&"log quiet 40".into()),
            "{:?}",
            job.table()
        );
        job.night(&[]);
        assert!(job.table().contains(&"log resolved 40".into()));
    }
}

#[test]
fn a_merged_bug_that_later_fails_on_its_own_has_its_own_row() {
    let mut job = Job::default();
    let sweep = Job::default().night(&[(9, lost("log")), (9, lost("table"))]);
    let line = NightlyHistory::line(&NightlyRun::of(&sweep, str::to_string), &sweep);
    let mut line: serde_json::Value = serde_json::from_str(&line).unwrap();
    line["night"]["found"][0]["merged_into"] = line["night"]["found"][1]["cause"].clone();
    job.read(&line.to_string());
    assert_eq!(job.rows(), ["s new 18"]);
    job.night(&[(9, lost("log"))]);
    assert_eq!(job.rows().len(), 2, "{:?}", job.rows());
}

/// Returns a violation at this time, which is tested if it has a `place`.
fn placed(name: &str, at_s: f64, place: Option<Place>) -> RunFinding {
    let cause = place.map(|place| Cause::new(Signature::at([place]), Extent::Repeat));
    RunFinding {
        at_s: Some(at_s),
        cause: cause.map(Box::new),
        ..violation(name, "")
    }
}

/// Returns a missed write with this symptom.
fn missed(name: &str, kind: SymptomKind, place: Option<Place>) -> RunFinding {
    let symptom = serde_json::json!({ "kind": kind, "summary": "missed", "ops": [] });
    RunFinding {
        symptom: Some(serde_json::from_value(symptom).unwrap()),
        ..placed(name, 1.0, place)
    }
}

fn crash(function: &str, is_later: bool) -> RunFinding {
    let place = (!is_later).then_some(Place::Error);
    RunFinding {
        fingerprint: format!("no-panic/panic/{function}"),
        is_later,
        ..placed("no-panic/panic", 2.0, place)
    }
}

/// The failures of the scenarios `a` and `b` in a first sweep, and in the next if that tests more.
struct Marked {
    name: &'static str,
    first: [Vec<Vec<RunFinding>>; 2],
    next: Option<[Vec<Vec<RunFinding>>; 2]>,
}

fn marked_sweeps() -> Vec<Marked> {
    use SymptomKind::{AppliedTwice, LostWrite, StaleRead};
    let restart = || Some(Place::Needs("restart"));
    let stale = |name, place| vec![missed(name, StaleRead, place)];
    let lost = |name, place| vec![missed(name, LostWrite, place)];
    let outage = || placed("liveness/not-served", 0.5, None);
    let same = |name, first| Marked {
        name,
        first,
        next: None,
    };
    let mut distinct = stale("a/order", None);
    distinct[0].fault_classes = Some(BTreeSet::new());
    let twice = |place| RunFinding {
        is_later: true,
        label: "later".into(),
        ..missed("a/order", AppliedTwice, place)
    };
    vec![
        same(
            "a repeat is worse than the example",
            [
                vec![stale("a/order", restart()), lost("a/order", restart())],
                vec![],
            ],
        ),
        same(
            "one bug has other fingerprints in other runs and scenarios",
            [
                vec![
                    stale("a/order", restart()),
                    lost("b/lost", restart()),
                    lost("b/lost", restart()),
                ],
                vec![stale("a/order", restart())],
            ],
        ),
        same(
            "a crash comes with an earlier outage and a second crash",
            [
                vec![vec![crash("first", false), outage(), crash("second", true)]],
                vec![],
            ],
        ),
        same(
            "two wrong results come in either order",
            [
                vec![
                    vec![placed("a/x", 2.0, restart()), placed("b/y", 1.0, None)],
                    vec![placed("b/y", 1.0, restart()), placed("c/z", 2.0, None)],
                ],
                vec![],
            ],
        ),
        same(
            "an untested run cannot have the tested bug",
            [vec![stale("a/order", restart())], vec![distinct]],
        ),
        same(
            "a later violation has a symptom of another family",
            [
                vec![vec![
                    missed("a/order", StaleRead, restart()),
                    twice(restart()),
                ]],
                vec![],
            ],
        ),
        Marked {
            name: "the untested runs are in another scenario, and have a further violation",
            first: [
                vec![stale("a/order", restart())],
                vec![vec![
                    missed("b/lost", StaleRead, None),
                    placed("c/z", 2.0, None),
                ]],
            ],
            next: Some([
                vec![stale("a/order", restart())],
                vec![vec![
                    missed("b/lost", StaleRead, restart()),
                    placed("c/z", 2.0, None),
                ]],
            ]),
        },
    ]
}

impl Job {
    /// Adds a nightly run with these failed runs of the scenarios `a` and `b`.
    fn night_with(&mut self, runs: &[Vec<Vec<RunFinding>>; 2]) -> Sweep {
        let once =
            |runs: &Vec<Vec<RunFinding>>| Vec::from_iter(runs.iter().map(|run| (1, run.clone())));
        let [a, b] = runs.each_ref().map(once);
        self.night_of(&[("a", &a[..]), ("b", &b[..])])
    }
}

#[test]
fn a_sweep_passes_once_all_its_entries_are_marked_but_a_new_bug_does_not() {
    for Marked { name, first, next } in marked_sweeps() {
        for is_by_id in [true, false] {
            let mut job = Job::default();
            let sweep = job.night_with(&first);
            assert!(!sweep.passed(), "{name}");
            for bug in sweep.bugs() {
                if is_by_id {
                    job.mark(&bug.key.id());
                } else {
                    job.mark(bug.fingerprints()[0].0);
                }
            }
            let mut runs = next.clone().unwrap_or(first.clone());
            let again = job.night_with(&runs);
            assert!(
                again.passed(),
                "{name}, {is_by_id}: {:#?}",
                again.failures()
            );

            let beside_known = [runs[0][0].clone(), vec![crash("new", true)]].concat();
            runs[0].extend([beside_known, vec![crash("second", false)]]);
            assert_eq!(
                job.night_with(&runs).failures().len(),
                2,
                "{name}, {is_by_id}"
            );
        }
    }
}

#[test]
fn a_bug_with_a_run_beyond_its_entry_is_not_also_listed_as_known() {
    let run = |kind| vec![missed("a/order", kind, Some(Place::Needs("restart")))];
    let (stale, lost) = (run(SymptomKind::StaleRead), run(SymptomKind::LostWrite));
    let id = stale[0].bug().id();
    let mut job = Job::default();
    job.night_with(&[vec![stale.clone()], vec![]]);
    job.mark(&id);
    for (worse, elsewhere) in [(vec![lost], vec![]), (vec![], vec![stale.clone()])] {
        let sweep = job.night_with(&[[vec![stale.clone()], worse].concat(), elsewhere]);
        assert_eq!(sweep.bugs()[0].key.id(), id);
        assert!(sweep.known_groups().is_empty());
        let report = Format::TEXT.sweep(&sweep).unwrap();
        assert!(!report.contains("KNOWN"), "{report}");
        assert!(
            report.contains("1 more run with this id, within the limits of T-1"),
            "{report}"
        );
    }
}

#[test]
fn an_entry_without_an_operation_covers_the_requests_that_its_release_did_not_distinguish() {
    let race = |sent: &str| {
        let place = [Place::Request("POST /a".into()), Place::Sent(sent.into())];
        let mut finding = violation("no-panic/request-race", "");
        finding.cause = Some(Cause::new(Signature::at(place), Extent::Complete).into());
        finding
    };
    let pay = "POST /a (op with x) op=pay";
    let tip = "POST /a (op with x) op=tip";
    let both = format!("{pay} with {tip}");
    for (marked, covered) in [
        ("POST /a (op with x)", [true; 3]),
        (pay, [true, false, false]),
    ] {
        let mut entry = KnownFailure::default();
        entry.set_bug(race(marked).bug());
        let known = KnownFailures::new(vec![entry], 0);
        let is_known = |sent: &str| run(0, &[race(sent)]).is_known(&known);
        assert_eq!([pay, tip, &both].map(is_known), covered, "{marked}");
    }
}
