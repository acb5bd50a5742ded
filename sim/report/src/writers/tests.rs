//! Tests that cover all report formats.

use super::*;
use crate::{CheckedBy, ModelCheck, PlanInfo, RunStatus, SelectedScenario};
use base64::{Engine, prelude::BASE64_STANDARD};
use sha2::{Digest, Sha256};
use squall_history::{ClientId, EntryKind, Observation, OpId, Role, RunStats, SimTime, Untyped};
use squall_judge::{CheckResults, Verdict, VerdictKind, Witness};
use squall_linear::{HistoryVerdict, Options, RawHistory, formats};
use squall_wire::TraceEvent;
use std::time::Duration;

const HOSTILE: &str = "</script><b>|`x` ]]> <!-- & \"q\" 'a'\n::error::owned\r\n\
                       ::set-output name=x::y %0A \u{1b}[31m\u{0}@everyone\u{202e}\n  ::warning::z";

pub(super) fn report(verdict: Verdict) -> RunReport {
    let plan = PlanInfo {
        scenario: "s",
        seed: "7",
        nodes: 2,
        sometimes: &[],
        canary: None,
    };
    let results = CheckResults {
        verdicts: vec![("raft", verdict)],
        not_applicable: vec!["lease"],
        facts: RunStats::default(),
    };
    let (at, from) = (SimTime(2_000), squall_history::Party::Node(NodeId(1)));
    let (about, text) = ("WARN".to_string(), "slow".to_string());
    let log = TraceEvent {
        at,
        from,
        to: squall_wire::Destination::Log,
        arrived: None,
        held_up: false,
        about,
        text,
        because: None,
    };
    RunReport {
        told: vec![log],
        ..RunReport::of(&plan, results, "d1")
    }
}

fn violation(why: &str) -> Verdict {
    let (kind, at) = ("election-safety", SimTime(5_000));
    Verdict::Invalid(Box::new(Witness {
        kind,
        summary: why.into(),
        details: vec!["and more".into()],
        at,
        ops: vec![OpId(3)],
        hosts: squall_judge::stored::hosts_in(why).collect(),
        surviving: vec![],
        blame: None,
    }))
}

/// Returns a history in which n3 appears, although the report has only two nodes.
fn history() -> Vec<Entry> {
    let entry = |t, node, observation| Entry {
        t: SimTime(t),
        what: EntryKind::Node {
            node: NodeId(node),
            saw: observation,
        },
    };
    let leads = Observation::Role {
        term: 4,
        role: Role::Leader,
        leader: None,
    };
    vec![
        entry(1_000, 1, leads),
        entry(9_000, 3, Observation::Stopped),
    ]
}

fn sweep(why: &str) -> Sweep {
    let record = RunResult::without_verdict("s", "7", RunStatus::Crashed, why.to_string());
    let selected = SelectedScenario {
        scenario: "s".into(),
        file: Default::default(),
        canary: None,
        sometimes: vec![],
        checkers: vec![],
        faults: vec![],
        seeds: 1,
    };
    Sweep::of(vec![selected], [record])
}

fn checkers<'v>(file: &str, verdicts: &'v [(&'static str, Verdict)]) -> CheckReport<'v> {
    let by = CheckedBy::Checkers {
        verdicts,
        stopped: Some("too late"),
        cpu: Duration::from_millis(12),
    };
    CheckReport {
        file: file.to_string(),
        by,
    }
}

/// Renders the whole report on a checked history, or returns `None` if `format` does not support
/// such reports.
fn render_check(format: &Format, check: &CheckReport<'_>) -> Option<String> {
    Some(format.check_head(check).ok()? + &format.check_rest(check).ok()?)
}

/// Renders every kind of report that `format` supports, using `text` for the untrusted strings.
fn render_all(format: &Format, text: &str) -> Vec<(ReportKind, String)> {
    let verdicts = [
        ("raft", violation(text)),
        ("watch", Verdict::Unknown(text.to_string())),
    ];
    let runs = format.runs().ok().map(|runs| match runs {
        RunsWriter::Each(write) => sweep(text).failures().into_iter().map(write).collect(),
        RunsWriter::Together(write) => write(&sweep(text)),
    });
    [
        (
            ReportKind::Run,
            format.run(&report(violation(text)), &history()).ok(),
        ),
        (ReportKind::Runs, runs),
        (ReportKind::Sweep, format.sweep(&sweep(text)).ok()),
        (
            ReportKind::Check,
            render_check(format, &checkers(text, &verdicts)),
        ),
    ]
    .into_iter()
    .filter_map(|(kind, text)| Some((kind, text?)))
    .collect()
}

#[test]
fn lists_inapplicable_checkers_separately() {
    let output = |format: &str| {
        Format::named(format)
            .unwrap()
            .run(&report(Verdict::Valid), &history())
            .unwrap()
    };
    assert!(
        output("text").contains("not applicable to this run: lease\n"),
        "{}",
        output("text")
    );
    assert!(
        output("verdicts").contains(r#""not_applicable": ["#),
        "{}",
        output("verdicts")
    );
}

#[test]
fn formats_have_unique_names_and_write_their_declared_kinds() {
    let mut names = BTreeSet::new();
    for format in REGISTRY {
        assert!(
            names.insert(format.name),
            "{} is registered twice",
            format.name
        );
        assert!(
            !format.name.is_empty()
                && format
                    .name
                    .chars()
                    .all(|c| c.is_ascii_lowercase() || c == '-'),
            "{}",
            format.name
        );
        assert!(
            format.about.len() > 15 && !format.about.ends_with('.'),
            "{}: {}",
            format.name,
            format.about
        );
        assert_eq!(Format::named(format.name).unwrap().about, format.about);
        let written = render_all(format, "two leaders");
        assert!(!written.is_empty(), "{} writes nothing", format.name);
        let kinds: Vec<ReportKind> = written.iter().map(|(kind, _)| *kind).collect();
        let declared: Vec<ReportKind> = ReportKind::ALL
            .iter()
            .copied()
            .filter(|kind| format.can_write(*kind).is_ok())
            .collect();
        assert_eq!(kinds, declared, "{}", format.name);
        for (kind, text) in written {
            assert!(
                text.ends_with('\n') && text.len() > 5,
                "{} of {kind}: {text:?}",
                format.name
            );
        }
        // A format that supports many runs must also support one.
        assert!(
            format.can_write(ReportKind::Runs).is_err()
                || format.can_write(ReportKind::Run).is_ok(),
            "{}",
            format.name
        );
    }
    assert!(Format::named("xml").is_none());
}

#[test]
fn unsupported_kind_error_lists_alternatives() {
    let wide = Format::named("wide").unwrap();
    let output = wide
        .run(&report(Verdict::Valid), &[])
        .unwrap_err()
        .to_string();
    assert!(
        output.starts_with("the format `wide` cannot write a run; use one of: text, json, junit, "),
        "{output}"
    );
    assert!(!output.contains("wide,"), "{output}");
    assert_eq!(
        wide.can_write(ReportKind::Run).unwrap_err().to_string(),
        output
    );
    let output = Format::named("timeline")
        .unwrap()
        .sweep(&sweep(""))
        .unwrap_err()
        .to_string();
    assert!(
        output.contains("`timeline` cannot write a sweep; use one of: text, wide, json"),
        "{output}"
    );
}

#[test]
fn every_format_escapes_untrusted_text() {
    for format in REGISTRY {
        for (kind, text) in render_all(format, HOSTILE) {
            let name = format.name;
            if !["json", "verdicts", "chrome-trace", "edn"].contains(&name) {
                assert!(!text.contains('\u{202e}'), "{name} of {kind}: {text}");
            }
            match name {
                "json" | "chrome-trace" => {
                    assert_eq!(text.lines().count(), 1, "{name} of {kind}: {text}")
                }
                "junit" | "markdown" => {
                    for markup in ["<b>", "</script>", "\u{1b}", "\0", "\n::error"] {
                        assert!(!text.contains(markup), "{name} of {kind}: {markup}: {text}");
                    }
                }
                // Only the data and script elements are closed, and no injected markup appears.
                "html" => {
                    let scripts = if kind == ReportKind::Run { 2 } else { 0 };
                    assert_eq!(
                        text.matches("</script").count(),
                        scripts,
                        "{name} of {kind}: {text}"
                    );
                    assert!(
                        ["<b>", "<!--", "\u{1b}", "\0"]
                            .iter()
                            .all(|markup| !text.contains(markup)),
                        "{name} of {kind}: {text}"
                    );
                }
                "svg" => {
                    let markup = ["<b>", "</script>", "<!--", "\u{1b}", "\0"];
                    assert!(
                        markup.iter().all(|markup| !text.contains(markup)),
                        "{name} of {kind}: {text}"
                    );
                }
                "github" => {
                    let commands = text
                        .lines()
                        .filter(|line| {
                            line.starts_with("::error ") || line.starts_with("::warning ")
                        })
                        .count();
                    assert_eq!(text.lines().count(), commands, "{name} of {kind}: {text}");
                }
                // Text formats must contain no control characters and no CI workflow commands.
                _ => {
                    assert!(
                        text.chars().all(|c| !c.is_control() || c == '\n'),
                        "{name} of {kind}: {text:?}"
                    );
                    assert!(
                        text.lines()
                            .all(|line| !line.trim_start().starts_with("::")),
                        "{name} of {kind}: {text}"
                    );
                }
            }
        }
    }
}

#[test]
fn saved_run_has_each_declared_file() {
    let failed = report(violation("two leaders"));
    let summary = FailureSummary::of(&failed, &history(), &|_, _| None);
    let files = saved_run_files_detailed(&failed, &history(), &summary, &BinaryDetails::default());
    let file = |name: &str| {
        &files
            .iter()
            .find(|(file, _)| file == name)
            .unwrap_or_else(|| panic!("no {name}"))
            .1
    };
    for format in REGISTRY {
        let kept = files
            .iter()
            .find(|(name, _)| format.saved_file().is_some_and(|(file, _)| file == name));
        assert_eq!(
            kept.is_some(),
            format.saved_file().is_some(),
            "{}",
            format.name
        );
        if let Some((name, text)) = kept.filter(|(name, _)| !name.starts_with("nodes/")) {
            assert_eq!(
                *text,
                format
                    .run(&report(violation("two leaders")), &history())
                    .unwrap(),
                "{name}"
            );
        }
    }
    let verdict: serde_json::Value = serde_json::from_str(file("verdict.json")).unwrap();
    assert_eq!(
        (&verdict["fingerprint"], &verdict["format"]),
        (&"raft/election-safety".into(), &1.into())
    );
    assert_eq!(verdict["checkers"]["raft"]["ops"], serde_json::json!([3]));
    // n3 joined during the run, and also gets a log.
    assert!(
        file("nodes/n1.log").contains("is leader of term 4")
            && file("nodes/n3.log").contains("is down"),
        "{files:?}"
    );
    assert_eq!(
        (
            file("nodes/n2.log").as_str(),
            files
                .iter()
                .filter(|(name, _)| name.starts_with("nodes/"))
                .count()
        ),
        ("", 3)
    );
    assert!(
        file("report.txt").starts_with("INVALID  s (seed 7")
            && file("timeline.txt").contains("n1 leads term 4"),
        "{files:?}"
    );
    let nodes = Format::named("nodes")
        .unwrap()
        .run(&report(Verdict::Valid), &history())
        .unwrap();
    assert!(
        nodes.starts_with("n1\n") && nodes.contains("\nn3\n") && nodes.contains("is down"),
        "{nodes}"
    );
}

#[test]
fn page_embeds_the_run_and_allows_only_its_own_script() {
    let op = OpId(3);
    let invoke = EntryKind::Invoke {
        client: ClientId(2),
        op,
        ask: Untyped(serde_json::json!({ "get": "</script>" })).into(),
    };
    let ok = EntryKind::Ok {
        op,
        output: Untyped(serde_json::json!("a < b")).into(),
        position: None,
    };
    let target = EntryKind::Asks {
        client: ClientId(2),
        node: NodeId(1),
    };
    let entries = [(1_000_000, invoke), (1_000_000, target), (4_000_000, ok)];
    let mut history = history();
    history.extend(entries.map(|(t, what)| Entry {
        t: SimTime(t),
        what,
    }));
    let page = Format::named("html")
        .unwrap()
        .run(&report(violation("two leaders")), &history)
        .unwrap();
    let data = page
        .split("id=\"data\">")
        .nth(1)
        .and_then(|rest| rest.split("</script>").next())
        .expect("the page has data");
    let data: serde_json::Value = serde_json::from_str(data).unwrap();
    assert_eq!(
        data["ops"],
        serde_json::json!([[
            2,
            "{\"get\":\"</script>\"}",
            1_000,
            3_000,
            0,
            "\"a < b\"",
            1
        ]])
    );
    assert_eq!(data["broken"], serde_json::json!([[5, [0]]]));
    assert_eq!(data["nodes"]["1"], serde_json::json!([[1, "L", 4]]));
    // The content security policy has the hashes of the embedded script and style.
    let between = |from: &str, to: &str| {
        page.rsplit(from)
            .next()
            .and_then(|rest| rest.split(to).next())
            .expect("the page has this element")
            .to_string()
    };
    for text in [
        between("<script>", "</script>"),
        between("<style>", "</style>"),
    ] {
        let hash = BASE64_STANDARD.encode(Sha256::digest(&text));
        assert!(
            page.contains(&format!("'sha256-{hash}'"))
                || page.contains(&format!("&#39;sha256-{hash}&#39;")),
            "{}",
            &page[..800]
        );
    }
    assert!(
        !page.contains(" style=") && !page.contains("onclick"),
        "the content security policy forbids inline styles and handlers"
    );
}

#[test]
fn page_of_long_run_keeps_events_before_the_violation() {
    let vote = |t| Entry {
        t: SimTime(t),
        what: EntryKind::Node {
            node: NodeId(1),
            saw: Observation::Vote {
                term: t,
                voted_for: None,
                granted: false,
            },
        },
    };
    // There is one vote per second, and the violation coincides with the last.
    let history: Vec<Entry> = (1..=3_000).map(|n| vote(n * 1_000_000_000)).collect();
    let late = Witness {
        kind: "k",
        summary: "s".into(),
        details: vec![],
        at: SimTime(3_000_000_000_000),
        ops: vec![],
        hosts: Default::default(),
        surviving: vec![],
        blame: None,
    };
    let lines = crate::chart::chart(&report(Verdict::Invalid(Box::new(late))), &history).told;
    assert_eq!(
        lines.len(),
        2_002,
        "expected the first 2,000 lines, a note about omissions, and the last line"
    );
    assert!(
        lines[2_000].2.contains("nodes' logs") && lines[2_001].2.contains("term 3000"),
        "{:?}",
        &lines[1_999..]
    );
}

#[test]
fn a_trace_has_a_track_for_each_node() {
    let trace = Format::named("chrome-trace")
        .unwrap()
        .run(&report(violation("two leaders")), &history())
        .unwrap();
    let trace: serde_json::Value = serde_json::from_str(&trace).unwrap();
    let events = trace["traceEvents"].as_array().unwrap();
    let leads = events
        .iter()
        .find(|event| event["name"] == "leader, term 4")
        .expect("n1 leads");
    // The span lasts from 1 µs to the end of the run at 9 µs.
    assert_eq!(
        (&leads["ph"], &leads["tid"], &leads["ts"], &leads["dur"]),
        (&"X".into(), &1.into(), &1.into(), &8.into())
    );
    assert!(
        events
            .iter()
            .any(|event| event["ph"] == "i" && event["ts"] == 5),
        "{trace}"
    );
    assert!(
        events.iter().all(|event| event["pid"].is_u64()
            && event["tid"].is_u64()
            && event["name"].is_string()),
        "{trace}"
    );
}

#[test]
fn one_run_is_a_suite_an_annotation_and_a_row() {
    let of = |name: &str, verdict: Verdict| {
        Format::named(name)
            .unwrap()
            .run(&report(verdict), &history())
            .unwrap()
    };
    let xml = of("junit", violation("two leaders"));
    assert!(
        xml.contains("<testsuite name=\"s\" tests=\"1\"")
            && xml.contains("failures=\"1\"")
            && xml.contains("two leaders"),
        "{xml}"
    );
    assert!(of("junit", Verdict::Valid).contains("failures=\"0\""));
    assert!(
        of("github", violation("two leaders")).starts_with("::error title=raft/election-safety")
    );
    assert_eq!(of("github", Verdict::Valid), "");
    assert!(
        of("markdown", violation("two leaders"))
            .contains("| raft/election-safety | 1 | s | 7 | two leaders |")
    );
}

#[test]
fn xml_formats_omit_forbidden_characters() {
    let odd: String = ('\0'..=' ')
        .chain("<&\"'>]]>\u{7f}\u{85}\u{2028}\u{d7ff}\u{e000}\u{fffe}\u{ffff}\u{10ffff}".chars())
        .collect();
    for name in ["junit", "svg"] {
        let written = Format::named(name)
            .unwrap()
            .run(
                &report(violation(&format!("before{odd}behind"))),
                &history(),
            )
            .unwrap();
        let read = roxmltree::Document::parse(&written).unwrap_or_else(|e| panic!("{name}: {e}"));
        let texts: String = read.descendants().filter_map(|node| node.text()).collect();
        assert!(
            texts.contains("before") && texts.contains("behind"),
            "{name}: {texts}"
        );
    }
}

#[test]
fn check_lists_each_checker_and_the_reason_for_stopping() {
    let verdicts = [
        ("raft", violation("two leaders")),
        ("watch", Verdict::Valid),
    ];
    let check = checkers("h.jsonl", &verdicts);
    assert_eq!(check.verdict(), VerdictKind::Invalid);
    let of = |name: &str| render_check(Format::named(name).unwrap(), &check).unwrap();
    let text = of("text");
    assert!(
        text.starts_with(
            "INVALID  h.jsonl\n raft             invalid\n   at 0.000005s: two leaders\n   and \
             more\n"
        ),
        "{text}"
    );
    assert!(text.ends_with("\n\ntoo late\n"), "{text}");
    let json: serde_json::Value = serde_json::from_str(&of("json")).unwrap();
    assert_eq!(
        (&json["verdict"], &json["why"], &json["cpu_ms"]),
        (&"invalid".into(), &"too late".into(), &12.0.into())
    );
    assert_eq!(
        (&json["checkers"]["watch"]["verdict"], &json["format"]),
        (&"valid".into(), &"squall".into())
    );
    let xml = of("junit");
    assert!(
        xml.contains("<testsuite name=\"h.jsonl\" tests=\"3\"")
            && xml.contains("failures=\"1\" errors=\"1\"")
            || xml.contains("errors=\"1\" failures=\"1\""),
        "{xml}"
    );
    let lines = of("github");
    assert_eq!(
        lines,
        "::error file=h.jsonl,title=raft/election-safety::two leaders\n\
         ::warning file=h.jsonl,title=the others/unknown::too late\n"
    );
    let page = of("markdown");
    assert!(
        page.contains("h.jsonl: invalid")
            && page.contains("| raft | invalid | two leaders |\n| watch | valid |  |\n"),
        "{page}"
    );
}

fn by_model<'h>(
    results: &'h squall_linear::CheckResult,
    whole: bool,
    history: Option<&'h RawHistory>,
) -> CheckReport<'h> {
    let took = (Duration::from_micros(1_500), Duration::from_micros(2_500));
    let by = ModelCheck {
        model: "register",
        format: "edn",
        judged: results,
        history,
        witness: true,
        whole,
        took,
        peak_mb: 12.4,
    };
    CheckReport {
        file: "h.edn".to_string(),
        by: CheckedBy::Model(by),
    }
}

#[test]
fn model_check_reports_its_counterexample() {
    let edn = "{:process 0, :type :invoke, :f :write, :value 1}\n\
               {:process 0, :type :ok, :f :write, :value 1}\n\
               {:process 1, :type :invoke, :f :read, :value nil}\n\
               {:process 1, :type :ok, :f :read, :value 2}\n";
    let (_, history): (_, RawHistory) = formats::read(edn, Default::default()).unwrap();
    let model = squall_linear::MODELS
        .iter()
        .find(|m| m.name == "register")
        .unwrap();
    let results = (model.judge)(&history, &mut Options::default()).unwrap();
    let of = |name: &str, check: &CheckReport<'_>| {
        render_check(Format::named(name).unwrap(), check).unwrap()
    };
    let check = by_model(&results, true, Some(&history));
    let text = of("text", &check);
    assert!(
        text.starts_with(
            "INVALID  h.edn as register: 2 calls, 1 key\n1.5 ms to read, 2.5 ms to check (CPU)\n"
        ),
        "{text}"
    );
    assert!(
        text.contains("Call 2, `read: 2` by 1, cannot be linearized.")
            && text.contains("├─────┤\n"),
        "{text}"
    );
    let json: serde_json::Value = serde_json::from_str(&of("json", &check)).unwrap();
    assert_eq!(
        (
            &json["counterexample"]["call"],
            &json["peak_mb"],
            &json["calls"]
        ),
        (&2.into(), &12.0.into(), &2.into())
    );
    assert!(
        of("github", &check)
            .starts_with("::error file=h.edn,title=register/no-order::call 2 cannot be linearized")
    );
    // A linearizable but truncated history is `unknown`.
    let results = squall_linear::CheckResult {
        verdict: HistoryVerdict::Linearizable(vec![]),
        ..results
    };
    let check = by_model(&results, false, None);
    assert_eq!(check.verdict(), VerdictKind::Unknown);
    assert!(of("text", &check).contains("(CPU); the history is truncated\n"));
    assert!(
        of("github", &check)
            .starts_with("::warning file=h.edn,title=register/unknown::the history is truncated")
    );
}

#[test]
fn a_run_fits_into_a_terminal() {
    let ops: Vec<OpId> = (1..=4).map(OpId).collect();
    let mut history = history();
    for (op, t) in ops.iter().zip(1..) {
        let invoke = EntryKind::Invoke {
            client: ClientId(2),
            op: *op,
            ask: Untyped("a request with many words in it".into()).into(),
        };
        let ok = EntryKind::Ok {
            op: *op,
            output: Untyped("a response that is even longer than its request".into()).into(),
            position: None,
        };
        history.extend(
            [(t * 1_000_000, invoke), (t * 1_000_000 + 500_000, ok)].map(|(t, what)| Entry {
                t: SimTime(t),
                what,
            }),
        );
    }
    let late = Witness {
        kind: "k",
        summary: "long ".repeat(40),
        details: vec!["longer ".repeat(30)],
        at: SimTime(5_000_000),
        ops,
        hosts: Default::default(),
        surviving: vec![],
        blame: None,
    };
    for columns in [80, 120] {
        let report = RunReport {
            columns: Some(columns),
            ..report(Verdict::Invalid(Box::new(late.clone())))
        };
        let text = crate::wrap_text(&Format::TEXT.run(&report, &history).unwrap(), columns);
        assert!(
            text.lines().all(|line| line.chars().count() <= columns) && text.contains("├"),
            "{columns}:\n{text}"
        );
    }
}

#[test]
fn page_draws_the_surviving_order() {
    let invoke = |op, text: &str| EntryKind::Invoke {
        client: ClientId(op as u32),
        op: OpId(op),
        ask: Untyped(text.into()).into(),
    };
    let ok = |op, text: &str| EntryKind::Ok {
        op: OpId(op),
        output: Untyped(text.into()).into(),
        position: None,
    };
    let happened = [
        invoke(1, "add 1"),
        invoke(2, "add 2"),
        ok(2, "done"),
        ok(1, "done"),
        invoke(3, "look"),
        ok(3, "nothing"),
    ];
    let history: Vec<Entry> = (0..)
        .zip(happened)
        .map(|(t, what)| Entry {
            t: SimTime(t),
            what,
        })
        .collect();
    let ids = |ids: &[u64]| ids.iter().map(|id| squall_linear::CallId(*id)).collect();
    let surviving = vec![squall_linear::PartialLinearization {
        order: ids(&[2, 1]),
        leaves: "both <b>".into(),
    }];
    let (summary, ops) = (
        "the read missed both additions".to_string(),
        vec![OpId(1), OpId(2), OpId(3)],
    );
    let witness = Witness {
        kind: "no-order",
        summary,
        details: vec![],
        at: SimTime(5),
        ops,
        hosts: Default::default(),
        surviving,
        blame: None,
    };
    let report = report(Verdict::Invalid(Box::new(witness)));
    let page = Format::named("html")
        .unwrap()
        .run(&report, &history)
        .unwrap();
    let figure = page
        .split("<figure>")
        .nth(1)
        .and_then(|rest| rest.split("</figure>").next())
        .expect("the page has a figure");
    assert!(
        figure.contains("leads to the state <code>both &lt;b&gt;</code>"),
        "{figure}"
    );
    // op2 is linearized first, and op3 cannot be linearized.
    let heights: Vec<&str> = figure
        .split("cy=\"")
        .skip(1)
        .filter_map(|rest| rest.split('"').next())
        .collect();
    assert_eq!(heights, ["36", "12"], "{figure}");
    assert_eq!(figure.matches("class=\"failed\"").count(), 1, "{figure}");
    assert!(
        Format::named("verdicts")
            .unwrap()
            .run(&report, &history)
            .unwrap()
            .contains("\"surviving\"")
    );
}

#[test]
fn omits_the_seed_of_a_handwritten_plan() {
    let by_hand = RunReport {
        seed: String::new(),
        ..report(Verdict::Valid)
    };
    let written = |name| {
        Format::named(name)
            .unwrap()
            .run(&by_hand, &history())
            .unwrap()
    };
    assert!(
        written("text").starts_with("VALID  s (2 nodes, "),
        "{}",
        written("text")
    );
    assert!(
        written("svg").contains("aria-label=\"s: valid\""),
        "{}",
        written("svg")
    );
}
