//! The `junit` format: JUnit XML for CI servers, with a suite for each scenario and a case for each
//! seed.

pub(super) mod suites;

use super::{CheckWriter, Format, RunsWriter};
use crate::{
    CommandLine, Problem, RunStatus, Sweep, TestResult,
    bugs::{Bug, BugKey, CauseLine},
    check::DetailedCheck,
    coverage::sections::Shortfall,
    plain::{count, one_line, xml},
    result::{RunResult, claims::LATENESS},
};
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use squall_collections::Collect;
use squall_judge::VerdictKind;
use std::{collections::BTreeMap, time::Duration};

pub(super) const FORMAT: Format = Format {
    run: Some(|report, history| sweep(&Sweep::of_one(report, history, &Default::default()))),
    runs: Some(RunsWriter::Together(sweep)),
    sweep: Some(sweep),
    check: Some(CheckWriter {
        head: None,
        rest: check,
        shows_calls: false,
    }),
    ..Format::new(
        "junit",
        "JUnit XML, for CI servers: a suite for each scenario, a case for each seed",
    )
};

/// The maximum number of characters in a message. Some servers reject large files.
const MESSAGE_MAX: usize = 4_000;

fn cut(text: &str) -> String {
    text.chars().take(MESSAGE_MAX).collect()
}

/// Formats a failure reason as `name: why`. Continuation lines get a prefix, so that a CI runner
/// cannot mistake them for commands.
fn reason(name: &str, why: &str) -> String {
    format!("{name}: {}\n", why.replace(['\r', '\n'], "\n  | "))
}

/// The maximum number of runs that get a test case each. In a larger sweep, each scenario's passing
/// seeds share one case, because GitLab rejects a report of more than 30 MB.
const LISTED_RUNS_MAX: usize = 10_000;

/// The maximum number of failures that get a test case each. Further failures share one case per
/// scenario.
const LISTED_FAILURES_MAX: usize = 1_000;

/// The maximum number of bugs that the output of one suite lists.
const LISTED_BUGS_MAX: usize = 100;

fn case(suite: &str, name: impl Into<String>, status: TestCaseStatus) -> TestCase {
    let mut case = TestCase::new(name.into(), status);
    case.set_classname(suite.to_string());
    case
}

fn failed(kind: NonSuccessKind, name: &str, message: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(kind);
    status
        .set_type(name.to_string())
        .set_message(one_line(message, MESSAGE_MAX));
    status
}

/// Describes a bug with its cause, and the command that replays its example.
fn describe_bug(sweep: &Sweep, bug: &Bug<'_>) -> String {
    let (id, runs, diagnosis) = (
        bug.key.id(),
        count(bug.count(), "run"),
        sweep.diagnosis(bug),
    );
    let mut text = reason("bug", &format!("{id}: {runs}, {}", bug.title()));
    let example = format!("{} seed {}", bug.example.scenario, bug.example.seed);
    let symptom = one_line(diagnosis.reason, 1_000);
    text += &reason("example", &format!("{example}: {symptom}"));
    text.extend((diagnosis.lines.iter()).map(|it| reason(it.label, &it.joined())));
    text.extend(diagnosis.commands.first().map(|it| format!("{it}\n")));
    text
}

/// Returns the case of a failed run. `bugs` has the description of each bug.
fn failure_case(sweep: &Sweep, result: &RunResult, bugs: &BTreeMap<&BugKey, String>) -> TestCase {
    let kind = if result.verdict == RunStatus::Invalid {
        NonSuccessKind::Failure
    } else {
        NonSuccessKind::Error
    };
    let fingerprint = result.group();
    let why = String::from_iter(result.reasons_by_row().map(|(row, why)| reason(row, &why)));
    let commands: Vec<String> = sweep
        .commands(result)
        .iter()
        .map(ToString::to_string)
        .collect();
    let mut status = failed(kind, fingerprint, fingerprint);
    let key = result.bug();
    let untested = || reason("cause", &CauseLine::not_tested().text);
    let bug = bugs.get(&key).cloned().unwrap_or_else(untested);
    status.set_description(cut(&why) + &cut(&bug));
    let mut case = case(&result.scenario, format!("seed {}", result.seed), status);
    let symptom = result.findings.first().and_then(|it| it.symptom.as_ref());
    let mut message = fingerprint.to_string();
    message.extend(symptom.map(|it| format!(": {}", it.kind.label())));
    let place = key.signature.as_ref().filter(|it| it.is_informative());
    let needs = || result.findings.first()?.former_bug()?.signature;
    message.extend(
        place
            .cloned()
            .or_else(needs)
            .map(|it| format!("; {}", it.headline())),
    );
    case.status.set_message(one_line(&message, MESSAGE_MAX));
    if !commands.is_empty() {
        case.set_system_out(commands.join("\n"));
    }
    case
}

/// Returns a skipped case for each known failure of a scenario.
fn known_cases(sweep: &Sweep, scenario: &str) -> Vec<TestCase> {
    let cases = sweep
        .tally(scenario)
        .known
        .iter()
        .map(|((entry, fingerprint), runs)| {
            let (entry, mut status) = (&sweep.known.entries[*entry], TestCaseStatus::skipped());
            let (link, day, runs_text) =
                (&entry.link, entry.last_day(), count(runs.count(), "run"));
            let message = format!("known failure in {runs_text}: {link} (until {day})");
            status.set_message(one_line(&message, MESSAGE_MAX));
            status.set_description(cut(&reason("example", &runs.summary)));
            let mut case = case(
                scenario,
                one_line(&format!("known {fingerprint} {link}"), 300),
                status,
            );
            if let Some(command) = sweep.commands(&runs.example.result).first() {
                case.set_system_out(command.to_string());
            }
            case
        });
    cases.collect()
}

/// Returns one skipped case for the runs of a scenario that tested nothing.
fn empty_case(sweep: &Sweep, scenario: &str) -> Option<TestCase> {
    let (tally, mut status) = (sweep.tally(scenario), TestCaseStatus::skipped());
    let example = &tally.empty_example.as_ref()?.result;
    status.set_message(format!(
        "{} tested nothing",
        count(tally.empty_runs() as u64, "run")
    ));
    status.set_description(cut(&reason("example", example.main_reason())));
    let mut case = case(scenario, "empty runs", status);
    if let Some(command) = sweep.rerun_command(example) {
        case.set_system_out(command.to_string());
    }
    Some(case)
}

/// Returns a skipped case for each gap that a scenario accepts, and for a test that depends on time.
fn gap_cases(sweep: &Sweep, scenario: &str) -> Vec<TestCase> {
    let account = &sweep.tally(scenario).account;
    let open = account.claims.iter().filter(|(name, runs)| {
        account.tested_runs(runs) == 0 && (*name == LATENESS || account.accepts(name))
    });
    let cases = open.filter_map(|(name, runs)| {
        let mut status = TestCaseStatus::skipped();
        status.set_message(one_line(&runs.example.as_ref()?.1, MESSAGE_MAX));
        Some(case(
            scenario,
            one_line(&format!("not tested: {name}"), 300),
            status,
        ))
    });
    cases.collect()
}

/// Returns a suite with a skipped case for each assertion that was never reached or never true.
fn assertion_suite(sweep: &Sweep) -> Option<TestSuite> {
    const SDK_SUITE: &str = "SDK assertions";
    let ((totals, lines), mut suite) = (sweep.assertion_section(20)?, TestSuite::new(SDK_SUITE));
    suite.set_system_out(format!("{totals}\n{}", lines.join("\n")));
    for gap in Shortfall::GAPS {
        for name in gap
            .list(&sweep.assertions)
            .into_iter()
            .take(LISTED_FAILURES_MAX)
        {
            let mut status = TestCaseStatus::skipped();
            status.set_message(gap.words().1);
            suite.add_test_case(case(SDK_SUITE, name, status));
        }
    }
    Some(suite)
}

fn problem_case(suite: &str, problem: &Problem) -> TestCase {
    use NonSuccessKind::{Error, Failure};
    let (name, kind) = match problem.kind {
        "mute-canary" => ("canary".to_string(), Failure),
        "rate-jump" => (one_line(&problem.message, 200), Failure),
        "undecided-canary" => ("canary".to_string(), Error),
        // Servers merge cases that have the same name, and a scenario can have several gaps.
        "untested" => (one_line(&problem.message, 200), Error),
        other => (other.to_string(), Error),
    };
    let mut case = case(suite, name, failed(kind, problem.kind, &problem.message));
    if let Some(command) = &problem.command {
        case.set_system_out(command.to_string());
    }
    case
}

/// Writes a sweep as JUnit XML. The XML contains a failure or an error if and only if the sweep did
/// not pass.
fn sweep(sweep: &Sweep) -> String {
    combined_junit(std::slice::from_ref(sweep))
}

/// Formats several sweeps as one JUnit report.
pub fn combined_junit(sweeps: &[Sweep]) -> String {
    let mut report = Report::new("squall");
    sweeps
        .iter()
        .for_each(|sweep| add_suites(&mut report, sweep));
    text(&report)
}

fn add_suites(report: &mut Report, sweep: &Sweep) {
    let (problems, lists_passes) = (sweep.problems(), sweep.runs() <= LISTED_RUNS_MAX);
    let mut failures_left = LISTED_FAILURES_MAX;
    // A merged shard can have records of a scenario that was not selected.
    let mut names: Vec<&str> = Vec::new();
    for name in sweep
        .selected
        .iter()
        .map(|s| &s.scenario)
        .chain(sweep.failures().into_iter().map(|record| &record.scenario))
    {
        if !names.contains(&name.as_str()) {
            names.push(name);
        }
    }
    let (unreached, remarks) = (Vec::from_iter(sweep.unreached()), sweep.remarks());
    let bugs = sweep.bugs();
    let texts = bugs
        .iter()
        .flat_map(|bug| {
            let text = describe_bug(sweep, bug);
            bug.merged
                .iter()
                .chain([bug])
                .map(move |it| (&it.key, text.clone()))
        })
        .collect_map();
    for name in names {
        let mut suite = TestSuite::new(name.to_string());
        let systems = sweep.tally(name).systems.iter();
        suite.add_properties(systems.map(|(_, label)| ("system", label.as_str())));
        let own = remarks.iter().filter(|(scenario, _)| *scenario == name);
        let found = bugs.iter().filter(|bug| bug.example.scenario == name);
        let found = found.take(LISTED_BUGS_MAX);
        let mut output = String::from_iter(found.map(|bug| cut(&texts[&bug.key]) + "\n"));
        output.extend(own.map(|(_, it)| it.to_text(name)));
        let reach = unreached.iter().find(|it| it.scenario == name);
        output.extend(reach.map(|it| it.lines().join("\n")));
        if !output.is_empty() {
            suite.set_system_out(output);
        }
        if sweep.is_caught(name) {
            suite.add_test_case(case(name, "canary", TestCaseStatus::success()));
        }
        suite.add_test_cases(
            problems
                .iter()
                .filter(|p| p.scenario.as_deref() == Some(name))
                .map(|p| problem_case(name, p)),
        );
        suite.add_test_cases(known_cases(sweep, name));
        suite.add_test_cases(empty_case(sweep, name));
        suite.add_test_cases(gap_cases(sweep, name));
        let tally = sweep.tally(name);
        let (mut passed, mut passed_time, mut unlisted) = (0, Duration::ZERO, 0);
        for (seed, run) in tally
            .runs()
            .filter(|(_, run)| !run.is_known && !run.is_empty)
        {
            let time = Duration::from_millis(run.cpu_ms.into());
            let mut listed = match tally
                .full_run(&seed)
                .filter(|_| run.test_result == TestResult::Failed)
            {
                Some(_) if failures_left == 0 => {
                    unlisted += 1;
                    continue;
                }
                Some(run) => {
                    failures_left -= 1;
                    failure_case(sweep, &run.result, &texts)
                }
                None if lists_passes => {
                    let mut listed = case(name, format!("seed {seed}"), TestCaseStatus::success());
                    if let Some(kept) = &run.saved_dir {
                        let replay = sweep.with_system(CommandLine::replay(kept.to_string()));
                        listed.set_system_out(replay.to_string());
                    }
                    listed
                }
                None => {
                    (passed, passed_time) = (passed + 1, passed_time + time);
                    continue;
                }
            };
            listed.set_time(time);
            suite.add_test_case(listed);
        }
        if passed > 0 {
            let mut all = case(name, "passing seeds", TestCaseStatus::success());
            all.set_time(passed_time)
                .set_system_out(format!("{passed} seeds passed"));
            suite.add_test_case(all);
        }
        if unlisted > 0 {
            let message = format!("{unlisted} more seeds failed; see records.jsonl");
            suite.add_test_case(case(
                name,
                "other failing seeds",
                failed(NonSuccessKind::Failure, "truncated", &message),
            ));
        }
        report.add_test_suite(suite);
    }
    report.add_test_suites(assertion_suite(sweep));
    let mut general: Vec<TestCase> = problems
        .iter()
        .filter(|p| p.scenario.is_none())
        .map(|p| problem_case("sweep", p))
        .collect();
    general.extend(sweep.no_pass_notice().map(|notice| {
        let mut status = TestCaseStatus::skipped();
        status.set_message(notice);
        case("sweep", "no run passed", status)
    }));
    if !general.is_empty() {
        let mut suite = TestSuite::new("sweep");
        suite.add_test_cases(general);
        report.add_test_suite(suite);
    }
}

/// Writes the result of checking a history file as JUnit XML, with a suite for the file and a case
/// for each checker.
fn check(check: &DetailedCheck<'_>) -> String {
    let file = one_line(&check.file, MESSAGE_MAX);
    let mut suite = TestSuite::new(file.clone());
    for finding in check.findings() {
        let mut status = match finding.verdict {
            VerdictKind::Valid => TestCaseStatus::success(),
            VerdictKind::Unknown => TestCaseStatus::non_success(NonSuccessKind::Error),
            VerdictKind::Invalid => TestCaseStatus::non_success(NonSuccessKind::Failure),
        };
        if finding.verdict != VerdictKind::Valid {
            let kind = finding.fingerprint();
            status
                .set_type(kind.clone())
                .set_message(kind)
                .set_description(cut(&reason(&finding.checker, &finding.why)));
        }
        let mut case = TestCase::new(finding.checker, status);
        case.set_classname(file.clone());
        if let crate::CheckedBy::Model(by) = &check.by
            && !by.judged.remarks.is_empty()
        {
            let notes: Vec<String> = by
                .judged
                .remarks
                .iter()
                .map(|remark| format!("note: {}", one_line(&remark.to_string(), 1000)))
                .collect();
            case.set_system_out(notes.join("\n"));
        }
        suite.add_test_case(case);
    }
    let mut report = Report::new("squall");
    report.add_test_suite(suite);
    text(&report)
}

fn text(report: &Report) -> String {
    let text = report
        .to_string()
        .expect("writing XML to memory cannot fail");
    // The schema of Jenkins's xUnit plugin rejects `skipped` on the root element.
    let mut text = xml(&text.replacen(&format!(" skipped=\"{}\"", report.skipped), "", 1));
    if !text.ends_with('\n') {
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SelectedScenario;

    fn selected(name: &str, canary: Option<&str>) -> SelectedScenario {
        let (scenario, file, canary) = (
            name.to_string(),
            (format!("{name}.yaml"), false),
            canary.map(str::to_string),
        );
        SelectedScenario {
            scenario,
            file,
            canary,
            sometimes: vec![],
            checkers: vec![],
            faults: vec![],
            seeds: 3,
        }
    }

    fn record(seed: usize, verdict: RunStatus) -> RunResult {
        let mut result = RunResult::without_verdict("a", &seed.to_string(), verdict, "why".into());
        if verdict == RunStatus::Valid {
            result.findings.clear();
            result.fingerprint = None;
        }
        result
    }

    /// Writes the sweep as JUnit XML, and returns the `type` attribute of each `<failure>` and
    /// `<error>` element.
    fn red(swept: &Sweep) -> Vec<String> {
        let xml = sweep(swept);
        let document = roxmltree::Document::parse(&xml).unwrap();
        let red = document
            .descendants()
            .filter(|node| node.has_tag_name("failure") || node.has_tag_name("error"));
        let types: Vec<String> = red
            .map(|node| node.attribute("type").unwrap().to_string())
            .collect();
        assert_eq!(types.is_empty(), swept.passed(), "{xml}");
        types
    }

    #[test]
    fn the_report_is_red_whenever_the_sweep_does_not_pass() {
        let mut swept = Sweep::of(
            vec![selected("a", None), selected("b", None)],
            [record(0, RunStatus::Valid)],
        );
        swept.context.is_shard = true;
        assert!(red(&swept).is_empty());
        swept.context.is_shard = false;
        assert_eq!(red(&swept), ["not-run"]);
        swept.selected[1] = selected("b", Some("durable"));
        assert_eq!(red(&swept), ["undecided-canary"]);
        swept.selected.pop();
        swept.context.incomplete = Some("interrupted".to_string());
        assert_eq!(red(&swept), ["incomplete"]);
        assert_eq!(red(&Sweep::default()), ["incomplete"]);
    }

    #[test]
    fn only_suites_count_their_skipped_cases() {
        let swept = Sweep::of(vec![selected("a", None)], [record(0, RunStatus::Valid)]);
        let xml = sweep(&swept);
        let document = roxmltree::Document::parse(&xml).unwrap();
        let root = document.root_element();
        let names = Vec::from_iter(root.attributes().map(|it| it.name()));
        assert_eq!(names, ["name", "tests", "failures", "errors"]);
        let suite = root.first_element_child().unwrap();
        assert_eq!(suite.attribute("skipped"), Some("0"));
    }

    #[test]
    fn a_large_sweep_has_a_bounded_number_of_cases() {
        let verdict = |seed: usize| {
            if seed < LISTED_FAILURES_MAX + 2 {
                RunStatus::Crashed
            } else {
                RunStatus::Valid
            }
        };
        let xml = sweep(&Sweep::of(
            vec![selected("a", None)],
            (0..=LISTED_RUNS_MAX).map(|seed| record(seed, verdict(seed))),
        ));
        assert_eq!(xml.matches("<testcase ").count(), LISTED_FAILURES_MAX + 2);
        assert!(xml.contains("8999 seeds passed") && xml.contains("2 more seeds failed"));
    }
}
