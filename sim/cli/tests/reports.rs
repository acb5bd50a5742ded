//! Reports start with the essentials: the rule, the violation, the trigger and the replay command.

use crate::support::{broken_store, expect_exit, quick, scenario, squall};
use serde_json::Value;
use std::{fs, path::Path};

fn read(dir: &Path, file: &str) -> String {
    fs::read_to_string(dir.join("reports/latest").join(file))
        .unwrap_or_else(|e| panic!("{file}: {e}"))
}

/// Asserts that `text` has all `parts`, in this order.
fn assert_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        rest = rest
            .split_once(part)
            .unwrap_or_else(|| panic!("{part:?} is missing or out of order:\n{text}"))
            .1;
    }
}

fn body(page: &str) -> &str {
    page.split_once("<body>").unwrap().1
}

/// Returns the chart data that is embedded in a run's HTML report.
fn chart(page: &str) -> Value {
    serde_json::from_str(
        page.split_once("id=\"data\">")
            .unwrap()
            .1
            .split_once("</script>")
            .unwrap()
            .0,
    )
    .unwrap()
}

fn sweep(dir: &Path, source: &str, options: &[&str], code: i32) -> String {
    fs::write(dir.join("s.yaml"), source).unwrap();
    expect_exit(
        &squall(
            dir,
            &[&["sweep", "s.yaml", "--jobs", "1"], options].concat(),
        ),
        code,
    )
}

#[test]
fn a_failed_sweep_names_the_rule_the_violation_and_the_fault() {
    let dir = tempfile::tempdir().unwrap();
    let source = broken_store(
        "store",
        "  - { at: 100ms, pause: { target: n2, for: 50ms } }\n",
    );
    let failure = "FAIL  tickets/no-order: 1 run, such as store seed 0\n  bug:    ";
    assert_in_order(
        &sweep(dir.path(), &source, &["--count", "1"], 1),
        &[
            failure,
            "rule:   ",
            "reason: ",
            "cause:  needs a slow or unreachable node",
            " cut off from ",
            "where:  it is enough to hold back the Office/Replicate requests from n1 to n2",
            "may mix bugs",
            "/store/0/cause\n",
        ],
    );

    // Without a tested cause, the reports list the faults that are suspect.
    let shown = sweep(
        dir.path(),
        &source,
        &["--count", "1", "--cause-share", "0%", "--verbose"],
        1,
    );
    assert_in_order(
        &shown,
        &[
            failure,
            "rule:   ",
            "reason: ",
            "cause:  not tested; run `squall explain`",
            "- pause-1",
            "- partition-1: n1 cut off from n2",
            " replay reports/runs/",
            "records: ",
        ],
    );
    assert!(
        shown
            .lines()
            .last()
            .unwrap()
            .starts_with("FAIL  0 passed, 1 failed ("),
        "{shown}"
    );
    assert!(
        !shown.contains("number of runs") && !shown.contains("1 runs"),
        "{shown}"
    );

    let page = read(dir.path(), "report.html");
    let parts = [
        ">FAILED<",
        "Rule broken",
        "Violation",
        "not tested",
        "partition-1: ",
        " replay ",
        "VIOLATION",
        "<h2>Runs",
    ];
    assert_in_order(body(&page), &parts);

    let story = read(dir.path(), "store/0/story.txt");
    assert!(
        story.lines().count() <= 13 && story.contains("n1 cut off from n2"),
        "{story}"
    );
    assert!(
        story.lines().last().unwrap().contains("VIOLATION"),
        "{story}"
    );

    let run = read(dir.path(), "store/0/report.html");
    assert_in_order(
        body(&run),
        &["Rule broken: ", "id=\"chart\"", "What happened"],
    );
    let chart = chart(&run);
    let has = |target: &str, kind: &str| {
        chart["impacts"]
            .as_array()
            .unwrap()
            .iter()
            .any(|impact| impact[0] == target && impact[1] == kind)
    };
    assert!(
        has("n1", "partitioned") && has("n2", "paused") && !has("n1", "paused"),
        "{}",
        chart["impacts"]
    );
    let [from, at, to] = [
        &chart["windows"][0][0],
        &chart["broken"][0][0],
        &chart["windows"][0][1],
    ]
    .map(|time| time.as_u64().unwrap());
    assert!(from < at && at < to, "{from} {at} {to}");
    assert!(
        chart["messages"]
            .as_array()
            .unwrap()
            .iter()
            .any(|message| message[2].as_u64() > Some(from)),
        "the run was traced"
    );
}

#[test]
fn coverage_counts_are_printed_on_request() {
    let dir = tempfile::tempdir().unwrap();
    let shown = sweep(
        dir.path(),
        &quick("calm", ""),
        &["--count", "2", "--coverage"],
        0,
    );
    assert_in_order(
        &shown,
        &[
            "events (number of runs):\n",
            "write-acknowledged 2",
            "\nPASS  2 passed, 0 failed (",
        ],
    );
    assert!(body(&read(dir.path(), "report.html")).contains(">PASSED<"));
}

#[test]
fn every_acknowledged_write_is_counted() {
    let dir = tempfile::tempdir().unwrap();
    let ops = "[{ client: 1, at: 0s, put: { key: a, value: x } }, { client: 1, at: 0s, get: a }, \
               { client: 1, at: 0s, put: { key: a, value: y } }]";
    let source = format!(
        "format: 1\nname: few\nsystem: primary-backup-kv\n\
         workloads: [ script: {{ ops: {ops} }} ]\nduration: 500ms\n"
    );
    fs::write(dir.path().join("few.yaml"), source).unwrap();
    let record: Value = serde_json::from_str(&expect_exit(
        &squall(dir.path(), &["run", "few.yaml", "--json"]),
        0,
    ))
    .unwrap();
    // The writes that check liveness after the heal count too.
    assert!(record["kinds"]["put"]["ok"].as_u64() >= Some(2), "{record}");
    assert_eq!(
        record["events"]["write-acknowledged"], record["kinds"]["put"]["ok"],
        "{record}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn control_characters_in_a_key_stay_text_in_every_saved_report() {
    let dir = tempfile::tempdir().unwrap();
    let key = r#""k\n::warning::x\r\e[2J</td>""#;
    let source = format!(
        "format: 1\nname: odd\nsystem: primary-backup-kv\ncluster: {{ nodes: 2 }}\n\
         clients: {{ sticky: each }}\ncheckers: [linearizable]\nduration: 2500ms\n\
         workloads: [ script: {{ clients: 2, ops: [{{ client: 1, at: 1s, put: {{ key: {key}, \
         value: v }} }}, \
         {{ client: 2, at: 2s, get: {key} }}] }} ]\n\
         faults: [ {{ at: 100ms, partition: {{ isolate: n1, for: 2300ms }} }} ]\n"
    );
    let shown = sweep(dir.path(), &source, &["--count", "1"], 1);
    let files = [
        "report.html",
        "odd/0/report.html",
        "odd/0/report.txt",
        "odd/0/story.txt",
        "odd/0/timeline.txt",
        "odd/0/nodes/n1.log",
    ];
    assert!(
        shown.contains("::warning::x") && read(dir.path(), files[3]).contains("::warning::x"),
        "{shown}"
    );
    for text in files
        .map(|file| read(dir.path(), file))
        .into_iter()
        .chain([shown])
    {
        assert!(
            text.chars().all(|c| c == '\n' || !c.is_control()) && !text.contains("[2J</td></td>"),
            "{text:?}"
        );
        assert!(
            text.lines()
                .all(|line| !line.trim_start().starts_with("::")),
            "{text}"
        );
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_the_story_of_a_shrunk_run_ends_with_the_violating_action() {
    let dir = tempfile::tempdir().unwrap();
    let canary = fs::read_to_string(scenario("canary/truncate-one-too-many.yaml")).unwrap();
    let source: String = canary
        .lines()
        .filter(|line| !line.starts_with("expect:"))
        .map(|line| format!("{line}\n"))
        .collect();
    // A tested cause would replace the list of the faults that shrinking left.
    sweep(
        dir.path(),
        &source,
        &[
            "--count=100",
            "--max-fail=1",
            "--shrink",
            "--cause-share=0%",
        ],
        1,
    );
    let page = read(dir.path(), "report.html");
    assert_in_order(
        body(&page),
        &[
            "Rule broken",
            "<dt>Faults",
            "left after shrinking",
            "Shrunk plan",
            "plan.min.yaml",
            "the shrunk run",
        ],
    );
    let story = page
        .split_once("<table class=\"story\">")
        .unwrap()
        .1
        .split_once("</table>")
        .unwrap()
        .0;
    let rows: Vec<&str> = story.split("<tr").skip(1).collect();
    assert!(
        rows.len() <= 13
            && rows[rows.len() - 1].contains("VIOLATION")
            && story.contains("truncates its"),
        "{story}"
    );
}
