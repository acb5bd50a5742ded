//! Tests that every command printed in Squall's output reproduces the failure when a shell runs it.

use crate::support::{
    binary, broken_store, expect_exit, files_below, misbehaving, quick, run, squall, text,
};
use serde_json::Value;
use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    process::{Command, Output},
};

/// A scenario that passes, unless the planted bug [`BUG`] is enabled.
const SCENARIO: &str = "format: 1\nname: planted\ncluster: { nodes: 1 }\n\
     workloads: [ txn: { clients: 2, keys: 3, think: 10ms } ]\nduration: 1s\n";
const BUG: &str = "txn-revision-per-op";

/// Converts `raw` output to plain text, according to the format that the extension of `name`
/// indicates. Each command in the result is at the end of a line.
fn decode(name: &str, raw: &str) -> String {
    fn strings(value: &Value) -> Vec<String> {
        match value {
            Value::String(text) => vec![text.clone()],
            Value::Array(items) => items.iter().flat_map(strings).collect(),
            Value::Object(fields) => fields.values().flat_map(strings).collect(),
            Value::Null | Value::Bool(_) | Value::Number(_) => vec![],
        }
    }
    match name.rsplit('.').next().unwrap() {
        "json" => strings(&serde_json::from_str(raw).unwrap()).join("\n"),
        "junit" => {
            let document = roxmltree::Document::parse(raw).unwrap();
            document
                .descendants()
                .filter(|node| node.is_text())
                .filter_map(|node| node.text())
                .collect::<Vec<_>>()
                .join("\n")
        }
        "github" => raw.replace("%0A", "\n").replace("%25", "%"),
        "html" => {
            let code = raw
                .split("<code")
                .skip(1)
                .map(|rest| rest.split_once('>').unwrap().1.split('<').next().unwrap());
            code.collect::<Vec<_>>()
                .join("\n")
                .replace("&quot;", "\"")
                .replace("&lt;", "<")
                .replace("&gt;", ">")
                .replace("&amp;", "&")
        }
        "md" | "markdown" => {
            use pulldown_cmark::{Event, Options, Parser};
            let piece = |event| match event {
                Event::Text(text) | Event::Code(text) => text.to_string(),
                _ => "\n".to_string(),
            };
            Parser::new_ext(raw, Options::ENABLE_TABLES)
                .map(piece)
                .collect()
        }
        _ => raw.to_string(),
    }
}

/// The distinct commands collected from Squall's outputs.
#[derive(Default)]
struct Printed(BTreeSet<String>);

impl Printed {
    /// Collects the commands that are printed in the output `raw`. Panics if there are none.
    fn add(&mut self, name: &str, raw: &str) {
        let decoded = decode(name, raw);
        let start = |line: &str| {
            ["run", "replay", "sweep", "shrink"]
                .iter()
                .filter_map(|verb| line.find(&format!("squall {verb} ")))
                .min()
        };
        let found: Vec<String> = decoded
            .lines()
            .filter_map(|line| Some(line[start(line)?..].to_string()))
            .collect();
        assert!(!found.is_empty(), "{name} has no command:\n{raw}");
        self.0.extend(found);
    }

    fn add_file(&mut self, path: &Path) {
        self.add(
            path.to_str().unwrap(),
            &fs::read_to_string(path).unwrap_or_else(|e| panic!("{}: {e}", path.display())),
        );
    }

    /// Runs each command, and expects exit code 1 and `expected` in its output.
    fn reproduce(&self, dir: &Path, expected: &str) {
        for command in &self.0 {
            if command.starts_with("squall shrink ") {
                expect_exit(&shell(dir, &format!("{command} --help")), 0);
                expect_exit(&shell(dir, &command.replacen("shrink", "replay", 1)), 1);
            } else {
                let output = shell(dir, command);
                let shown = text(&output.stdout) + &text(&output.stderr);
                assert!(
                    output.status.code() == Some(1) && shown.contains(expected),
                    "{command}\n{}\n{shown}",
                    output.status
                );
            }
        }
    }
}

fn shell(dir: &Path, command: &str) -> Output {
    let path = format!("{}:/usr/bin:/bin", binary().parent().unwrap().display());
    Command::new("sh")
        .args(["-c", command])
        .env_clear()
        .env("PATH", path)
        .current_dir(dir)
        .output()
        .unwrap()
}

/// Runs a sweep with a planted bug, and then runs the commands printed in every report format, HTML
/// page and issue draft.
fn check_every_output(file: &str, reports: &str, shrink: bool) {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    fs::write(dir.join(file), SCENARIO).unwrap();
    let (mut printed, reports_option) = (Printed::default(), format!("--reports={reports}"));
    let mut args = vec![
        "sweep",
        "--bug",
        BUG,
        "--seeds",
        "3..4",
        "--junit",
        "sweep.junit",
        &reports_option,
    ];
    args.extend(shrink.then_some("--shrink"));
    printed.add(
        "text",
        &expect_exit(&squall(dir, &[&args[..], &["--", file]].concat()), 1),
    );
    printed.add_file(&dir.join("sweep.junit"));
    assert!(
        printed
            .0
            .iter()
            .any(|command| command.contains(&format!("--seed 3 --bug {BUG}"))),
        "{:?}",
        printed.0
    );
    let pages = |printed: &mut Printed, latest: &Path| {
        for file in [
            "report.html",
            "planted/3/report.html",
            "planted/3/report.txt",
        ] {
            printed.add_file(&latest.join(file));
        }
    };
    let latest = dir.join(reports).join("latest");
    pages(&mut printed, &latest);

    // `merge` knows the bug only from the sweep's directory. The original runs are on another
    // machine by then.
    let part = dir.join("part");
    printed.reproduce(dir, "INVALID");
    fs::rename(latest.canonicalize().unwrap(), &part).unwrap();
    let mut printed = Printed::default();
    for format in ["wide", "markdown", "junit", "github", "json", "html"] {
        let output = squall(
            dir,
            &[
                "merge",
                "part",
                "--format",
                format,
                "--reports",
                "merged 'x'",
            ],
        );
        printed.add(format, &expect_exit(&output, 1));
    }
    pages(&mut printed, &dir.join("merged 'x'/latest"));
    expect_exit(
        &squall(dir, &["night", "add", "merged 'x'", "--issues", "issues"]),
        1,
    );
    printed.add_file(&files_below(&dir.join("issues"))[0]);
    expect_exit(&squall(dir, &["night", "page"]), 0);
    printed.add_file(&dir.join("nights.html"));
    printed.reproduce(dir, "INVALID");
}

#[test]
#[ignore = "slow; CI runs it"]
fn every_output_of_a_sweep_reproduces_a_planted_bug() {
    check_every_output("-it's a \"test\" $x.yaml", "rep dir; `x` & 50%", false);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_commands_survive_control_characters_and_shrinking() {
    check_every_output("a\n::error::b\x1b[31m  |<c>.yaml", "-rep\tdir", true);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_the_commands_of_run_and_replay_reproduce_a_planted_bug() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("a b.yaml"), SCENARIO).unwrap();
    let mut printed = Printed::default();
    for (seeds, format) in [
        ("--seed=3", "text"),
        ("--seeds=3..5", "text"),
        ("--seeds=3..5", "github"),
        ("--seeds=3..5", "junit"),
    ] {
        let output = squall(
            dir.path(),
            &[
                "run",
                "a b.yaml",
                seeds,
                "--bug",
                BUG,
                "--format",
                format,
                "--reports",
                "it's here",
            ],
        );
        printed.add(format, &expect_exit(&output, 1));
    }
    let saved = dir
        .path()
        .join("it's here/latest/planted/3")
        .canonicalize()
        .unwrap();
    printed.add(
        "text",
        &expect_exit(&squall(dir.path(), &["replay", saved.to_str().unwrap()]), 1),
    );
    printed.add(
        "text",
        &expect_exit(
            &squall(
                dir.path(),
                &["export", saved.to_str().unwrap(), "--out", "a 'run'.zip"],
            ),
            0,
        ),
    );
    printed.reproduce(dir.path(), "INVALID");
}

#[test]
fn plans_that_share_a_name_and_uncaught_canaries_get_their_own_commands() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    for (file, seed, source) in [
        ("a.yaml", "0", quick("same", "")),
        ("b.yaml", "1", broken_store("same", "")),
    ] {
        fs::write(dir.join(file), source).unwrap();
        fs::write(
            dir.join(file),
            expect_exit(&squall(dir, &["plan", file, "--seed", seed]), 0),
        )
        .unwrap();
    }
    fs::write(
        dir.join("mute.yaml"),
        quick("mute", "expect: { violation: tickets, within_seeds: 1 }\n"),
    )
    .unwrap();
    expect_exit(&squall(dir, &["sweep", ".", "--seeds", "7..8"]), 1);
    expect_exit(&squall(dir, &["night", "add"]), 1);
    expect_exit(&squall(dir, &["night", "page"]), 0);
    let mut printed = Printed::default();
    printed.add_file(&dir.join("nights.html"));
    assert_eq!(
        Vec::from_iter(&printed.0),
        [
            "squall run ./b.yaml",
            "squall sweep ./mute.yaml --no-regressions --seeds 7..8"
        ]
    );
    printed.reproduce(dir, "tickets");
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_runs_without_a_verdict_are_reproduced_with_their_limits() {
    let dir = tempfile::tempdir().unwrap();
    for (system, option, code) in [
        ("hangs", "--run-timeout=300ms", 70),
        ("exhausts-memory", "--memory-limit=100MiB", 70),
        ("nondeterministic", "--jobs=1", 5),
    ] {
        fs::write(
            dir.path().join("s.yaml"),
            quick(system, "checkers: [no-panic]\n").replace("primary-backup", system),
        )
        .unwrap();
        let sweep = [
            "sweep", "s.yaml", "--seeds", "4..5", option, "--format", "junit",
        ];
        let junit = expect_exit(&run(&misbehaving(), dir.path(), &sweep), code);
        let kind = |junit: &str| {
            junit
                .split(" type=\"")
                .nth(1)
                .unwrap()
                .split('"')
                .next()
                .unwrap()
                .to_string()
        };
        let decoded = decode("junit", &junit);
        let commands: Vec<&str> = decoded
            .lines()
            .filter(|line| line.contains("examples/misbehaving"))
            .collect();
        // The case and the list of bugs give the same command.
        assert!(
            commands.iter().all(|it| it.contains(commands[0])),
            "{junit}"
        );
        assert_eq!(
            kind(&expect_exit(
                &shell(dir.path(), &format!("{} --format junit", commands[0])),
                code
            )),
            kind(&junit)
        );
    }
}

#[test]
fn a_program_that_is_not_on_path_prints_its_own_path() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("s.yaml"), SCENARIO).unwrap();
    fs::create_dir(dir.path().join("my bin")).unwrap();
    std::os::unix::fs::symlink(binary(), dir.path().join("my bin/squall")).unwrap();
    let sweep = format!(
        "PATH=/usr/bin; 'my bin/squall' sweep s.yaml --seeds 3..4 --bug {BUG} \
         --format junit"
    );
    let junit = decode("junit", &expect_exit(&shell(dir.path(), &sweep), 1));
    let command = junit
        .lines()
        .find(|line| line.starts_with("'my bin/squall' run "))
        .unwrap_or_else(|| panic!("{junit}"));
    expect_exit(&shell(dir.path(), &format!("PATH=/usr/bin; {command}")), 1);
}

#[test]
fn drafts_and_tables_escape_untrusted_text() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    fs::write(dir.join("s.yaml"), SCENARIO).unwrap();
    expect_exit(
        &squall(dir, &["sweep", "s.yaml", "--seeds", "3..4", "--bug", BUG]),
        1,
    );
    let (hostile, records) = (
        "x\n::error::y\r\x1b[2J```<img src=z>@team",
        dir.join("reports/latest/records.jsonl"),
    );
    let mut record: Value = serde_json::from_str(&fs::read_to_string(&records).unwrap()).unwrap();
    (record["fingerprint"], record["reasons"]) =
        (hostile.into(), serde_json::json!({ "revisions": hostile }));
    for key in ["fingerprint", "summary"] {
        record["findings"][0][key] = hostile.into();
    }
    fs::write(&records, format!("{record}\n")).unwrap();
    fs::write(dir.join("reports/latest/planted/3/timeline.txt"), hostile).unwrap();
    // A draft has the reason of the run with only the needed faults.
    let path = dir.join("reports/latest/planted/3/cause/failure.json");
    let mut summary: Value = serde_json::from_str(&fs::read_to_string(&path).unwrap()).unwrap();
    summary["violations"][0]["summary"] = hostile.into();
    fs::write(path, summary.to_string()).unwrap();
    let table = expect_exit(
        &squall(
            dir,
            &["night", "add", "--issues", "issues", "--commit", hostile],
        ),
        1,
    );
    let draft = fs::read_to_string(&files_below(&dir.join("issues"))[0]).unwrap();
    for shown in [&table, &draft] {
        assert!(shown.contains(r"x\n::error::y\r\u{1b}[2J"), "{shown}");
        assert!(
            !shown.contains(|c: char| c.is_control() && c != '\n')
                && !shown.lines().any(|line| line.trim().starts_with("::")),
            "{shown}"
        );
    }
    let is_html = |event| {
        matches!(
            event,
            pulldown_cmark::Event::Html(_) | pulldown_cmark::Event::InlineHtml(_)
        )
    };
    assert!(!pulldown_cmark::Parser::new(&draft).any(is_html), "{draft}");
}
