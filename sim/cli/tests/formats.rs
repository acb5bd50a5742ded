//! Tests of `--format NAME`. The commands `run`, `replay`, `check` and `sweep` all look the name up
//! in the same registry of formats.

mod basis;
mod sweeps;

use crate::support::{binary, broken_store, expect_exit, quick, squall, text, write_short_first};
use squall_report::{REGISTRY, ReportKind};
use std::{fs, path::Path, process::Output};

/// Creates a directory with the scenario `quick.yaml`, its plan `plan.yaml`, and `h.jsonl`, a
/// history of the built-in cluster.
fn prepared() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("quick.yaml"), quick("quick", "")).unwrap();
    fs::write(
        dir.path().join("plan.yaml"),
        squall(dir.path(), &["plan", "quick.yaml"]).stdout,
    )
    .unwrap();
    write_short_first(dir.path());
    expect_exit(
        &squall(dir.path(), &["run", "first.yaml", "--history", "h.jsonl"]),
        0,
    );
    dir
}

/// The commands that write a report, each with its kind of report.
const COMMANDS: [(ReportKind, &[&str]); 5] = [
    (ReportKind::Run, &["run", "quick.yaml"]),
    (ReportKind::Runs, &["run", "quick.yaml", "--seeds", "0..3"]),
    (ReportKind::Run, &["replay", "plan.yaml"]),
    (ReportKind::Sweep, &["sweep", "quick.yaml", "--count", "2"]),
    (ReportKind::Check, &["check", "h.jsonl"]),
];

/// Maps the kind of report that a command writes to the kind whose formats the command lists.
/// Returns `kind` unchanged, except that `run --seeds` lists the formats for a single run.
fn offered(kind: ReportKind) -> ReportKind {
    if kind == ReportKind::Runs {
        ReportKind::Run
    } else {
        kind
    }
}

fn with_format(dir: &Path, args: &[&str], format: &str) -> Output {
    squall(dir, &[args, &["--format", format]].concat())
}

#[test]
#[ignore = "slow; CI runs it"]
fn every_command_writes_supported_formats_and_rejects_the_others() {
    let dir = prepared();
    for (kind, args) in COMMANDS {
        for format in REGISTRY {
            let out = with_format(dir.path(), args, format.name);
            if let Err(error) = format
                .can_write(offered(kind))
                .and_then(|()| format.can_write(kind))
            {
                assert!(
                    expect_exit(&out, 2).is_empty(),
                    "{args:?} {}: a rejected format must print nothing",
                    format.name
                );
                assert!(
                    text(&out.stderr).contains(&error.to_string()),
                    "{args:?} {}: {}",
                    format.name,
                    text(&out.stderr)
                );
                continue;
            }
            let shown = expect_exit(&out, 0);
            let expect: &[&str] = match (format.name, kind) {
                ("text", ReportKind::Run) => &["VALID  quick", "operations  "],
                ("text", ReportKind::Runs) => &["quick: 3 runs, "],
                ("text" | "wide", ReportKind::Sweep) => &["2/2", "records: "],
                ("text", ReportKind::Check) => &["VALID  h.jsonl", " linearizable     valid"],
                ("json", ReportKind::Runs) => &["\"seed\":\"0\"", "\"seed\":\"2\""],
                ("json", ReportKind::Sweep) => &["\"runs\":2"],
                ("json", _) => &["\"verdict\":\"valid\""],
                ("junit", ReportKind::Run) => {
                    &["<testsuite name=\"quick\" tests=\"1\"", "</testsuites>"]
                }
                ("junit", ReportKind::Runs) => {
                    &["<testsuite name=\"quick\" tests=\"3\"", "</testsuites>"]
                }
                ("junit", ReportKind::Sweep) => {
                    &["<testsuite name=\"quick\" tests=\"2\"", "</testsuites>"]
                }
                ("junit", ReportKind::Check) => &[
                    "<testsuite name=\"h.jsonl\"",
                    "<testcase name=\"linearizable\"",
                    "</testsuites>",
                ],
                // A valid history has no annotations.
                ("github", ReportKind::Check) => &[],
                ("github", _) => &["::notice title=system::", " on the built-in "],
                ("markdown", ReportKind::Check) => &["| linearizable | valid |"],
                ("markdown", _) => &["## squall", " 0 failed"],
                ("verdicts", ReportKind::Run) => &["\"tickets\": {"],
                ("timeline", ReportKind::Run) => &["  n1 ", "  c1 ", "leaders:"],
                ("nodes", ReportKind::Run) => &["n1\n", "n3\n", "first boot"],
                // Other formats have their own tests.
                _ => &["\n"],
            };
            assert!(
                !expect.is_empty() || shown.is_empty(),
                "{args:?} {}: {shown}",
                format.name
            );
            expect.iter().for_each(|part| {
                assert!(
                    shown.contains(part),
                    "{args:?} {}: missing {part:?}:\n{shown}",
                    format.name
                )
            });
            // Machine-readable output must contain nothing else.
            match format.name {
                "json" => shown
                    .lines()
                    .for_each(|line| _ = serde_json::from_str::<serde_json::Value>(line).unwrap()),
                "verdicts" => _ = serde_json::from_str::<serde_json::Value>(&shown).unwrap(),
                "junit" => assert!(
                    shown.starts_with("<?xml") && shown.trim_end().ends_with("</testsuites>"),
                    "{shown}"
                ),
                _ => {}
            }
        }
    }
}

#[test]
fn help_lists_the_formats_and_a_typo_gets_a_suggestion() {
    let dir = prepared();
    for (kind, args) in COMMANDS {
        let help = expect_exit(&squall(dir.path(), &[args[0], "--help"]), 0);
        for format in REGISTRY {
            let line = format!("- {}:", format.name);
            let is_listed = help.lines().any(|l| l.trim_start().starts_with(&line));
            assert_eq!(
                is_listed,
                format.can_write(offered(kind)).is_ok(),
                "{} in the help of {}:\n{help}",
                format.name,
                args[0]
            );
        }
        let out = with_format(dir.path(), args, "jsno");
        expect_exit(&out, 2);
        let stderr = text(&out.stderr);
        assert!(
            stderr.contains("invalid value 'jsno'")
                && stderr.contains("a similar value exists: 'json'"),
            "{stderr}"
        );
        let both = squall(
            dir.path(),
            &[args, &["--json", "--format", "text"]].concat(),
        );
        expect_exit(&both, 2);
        assert!(
            text(&both.stderr).contains("cannot be used with"),
            "{}",
            text(&both.stderr)
        );
    }
    let out = squall(
        dir.path(),
        &["replay", "plan.yaml", "--until", "1s", "--format", "json"],
    );
    expect_exit(&out, 2);
    let shown = expect_exit(&squall(dir.path(), &["list", "formats"]), 0);
    for format in REGISTRY {
        let row = shown
            .lines()
            .find(|line| line.trim_start().starts_with(&format!("{} ", format.name)));
        assert!(row.is_some(), "{} is not listed:\n{shown}", format.name);
    }
    let flat = shown.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        flat.contains(
            "for a terminal. Writes a run, many runs, a sweep, a check; saved as report.txt"
        ),
        "{flat}"
    );
    assert!(
        flat.contains("like text, with more columns. Writes a sweep json"),
        "{flat}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn shorthand_flags_equal_their_formats() {
    let dir = prepared();
    let record = |args: &[&str]| {
        let mut json: serde_json::Value =
            serde_json::from_str(&expect_exit(&squall(dir.path(), args), 0)).unwrap();
        // These fields depend on the machine.
        ["cpu_s", "rss_mb", "cpu_ms"]
            .iter()
            .for_each(|key| _ = json.as_object_mut().unwrap().remove(*key));
        json
    };
    for args in [
        &["run", "quick.yaml"][..],
        &["replay", "plan.yaml"],
        &["check", "h.jsonl"],
    ] {
        assert_eq!(
            record(&[args, &["--json"]].concat()),
            record(&[args, &["--format", "json"]].concat()),
            "{args:?}"
        );
    }
    let head = |args: &[&str]| {
        let shown = expect_exit(
            &squall(
                dir.path(),
                &[&["sweep", "quick.yaml", "--count", "1"], args].concat(),
            ),
            0,
        );
        shown.lines().next().unwrap().to_string()
    };
    assert_eq!(head(&["--wide"]), head(&["--format", "wide"]));
    assert_ne!(head(&["--wide"]), head(&[]));
}

#[test]
fn a_violation_is_written_in_every_format_with_hints_on_stderr() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("failing.yaml"), broken_store("failing", "")).unwrap();
    let out = with_format(dir.path(), &["run", "failing.yaml"], "junit");
    let xml = expect_exit(&out, 1);
    assert!(
        xml.starts_with("<?xml")
            && xml.contains("<failure")
            && xml.trim_end().ends_with("</testsuites>"),
        "{xml}"
    );
    assert!(
        text(&out.stderr).contains("replay      squall replay reports/"),
        "{}",
        text(&out.stderr)
    );
    let out = with_format(
        dir.path(),
        &["run", "failing.yaml", "--seeds", "0..9"],
        "junit",
    );
    let xml = expect_exit(&out, 1);
    assert!(
        xml.contains("tests=\"1\"") && xml.contains("squall replay reports/runs/"),
        "the run must stop at the first failing seed and save it: {xml}"
    );
    assert!(
        text(&out.stderr).starts_with("seed 0: invalid (tickets"),
        "{}",
        text(&out.stderr)
    );

    // The files of a saved run are written by the same formats.
    let saved = dir.path().join("reports/latest/failing/0");
    let page = fs::read_to_string(dir.path().join("reports/latest/README.md")).unwrap();
    assert!(!page.contains("{{"), "{page}");
    let mut count = 0;
    for format in REGISTRY {
        let Some((file, what)) = format.saved_file() else {
            continue;
        };
        let written = fs::read_to_string(saved.join(file)).unwrap();
        assert!(
            page.contains(&format!("| `{file}` | {what} |\n")),
            "{file} is not in the README:\n{page}"
        );
        let shown = expect_exit(
            &with_format(
                dir.path(),
                &["replay", "reports/latest/failing/0", "--verbose"],
                format.name,
            ),
            1,
        );
        // Only the text format includes the cost, which varies between runs.
        let same = match format.name {
            "text" => shown.split("\ncost ").next() == written.split("\ncost ").next(),
            // The headers differ, because only the saved page has the path of the saved run.
            "html" => {
                assert!(
                    written.contains("squall replay reports/runs/"),
                    "the saved page has no replay command"
                );
                shown.split("</header>").nth(1) == written.split("</header>").nth(1)
            }
            "nodes" => shown.starts_with(&format!("n1\n{written}")),
            _ => shown == written,
        };
        assert!(same, "{file}:\n{written}\n{}:\n{shown}", format.name);
        count += 1;
    }
    assert!(count >= 4);
    let history = saved.join("history.jsonl").display().to_string();
    let lines = expect_exit(&with_format(dir.path(), &["check", &history], "github"), 1);
    assert!(
        lines.starts_with("::error file=") && lines.contains("title=tickets/"),
        "{lines}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn github_annotations_are_written_once() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("s.yaml"), broken_store("s", "")).unwrap();
    let annotated = |format: &str| {
        let mut command = crate::support::command(binary());
        command
            .env("GITHUB_ACTIONS", "true")
            .env("GITHUB_STEP_SUMMARY", dir.path().join("summary.md"))
            .current_dir(dir.path());
        let args = [
            "sweep",
            "s.yaml",
            "--count",
            "1",
            "--no-regressions",
            "--format",
            format,
        ];
        let out = command.args(args).output().unwrap();
        assert_eq!(out.status.code(), Some(1));
        [out.stdout, out.stderr].map(|bytes| text(&bytes).matches("::error ").count())
    };
    assert_eq!(
        (annotated("text"), annotated("json"), annotated("github")),
        ([1, 0], [0, 1], [1, 0])
    );
    let summary = fs::read_to_string(dir.path().join("summary.md")).unwrap();
    assert_eq!(summary.matches("## squall: FAIL\n").count(), 3, "{summary}");
    assert!(summary.contains("| tickets/"), "{summary}");
}

#[test]
fn check_exports_edn_and_rejects_conflicting_flags() {
    let dir = prepared();
    assert!(
        expect_exit(
            &squall(dir.path(), &["check", "h.jsonl", "--export", "edn"]),
            0
        )
        .contains(":type :invoke")
    );
    for (more, value) in [
        ("--model", "kv"),
        ("--format", "json"),
        ("--budget", "1s"),
        ("--memory-limit", "1GB"),
    ] {
        let out = squall(
            dir.path(),
            &["check", "h.jsonl", "--export", "edn", more, value],
        );
        expect_exit(&out, 2);
        assert!(
            text(&out.stderr).contains("cannot be used with"),
            "{more}: {}",
            text(&out.stderr)
        );
    }
}

#[test]
fn the_json_of_a_sweep_is_documented() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("a.yaml"), broken_store("a", "")).unwrap();
    let output = squall(dir.path(), &["sweep", "a.yaml", "--count", "1", "--json"]);
    let json: serde_json::Value = serde_json::from_str(&expect_exit(&output, 1)).unwrap();
    let page = include_str!("../../../docs/reference/json.md");
    let totals = &json["scenarios"][0];
    for object in [&json, totals, &totals["recovery"]] {
        for key in object.as_object().unwrap().keys() {
            assert!(page.contains(&format!("`{key}`")), "{key} is undocumented");
        }
    }
    assert_eq!(json["checkers"]["tickets"]["invalid"], 1);
    assert_eq!(json["violations"][0]["runs"], 1);
}

#[test]
fn one_run_accepts_one_job_and_explains_more() {
    let (dir, file) = (
        tempfile::tempdir().unwrap(),
        crate::support::scenario("tutorial/00-broken-store.yaml"),
    );
    let run = |jobs| squall(dir.path(), &["run", &file, "--jobs", jobs]);
    assert!(text(&run("1").stdout).contains("operations"));
    let rejected = run("2");
    expect_exit(&rejected, 2);
    assert!(text(&rejected.stderr).contains("add --seeds A..B"));
}
