//! Tests of the basic commands: their messages, exit codes and JSON output.

use crate::support::{
    broken_store, expect_exit, quick, scenario, scenarios, squall, text, write_short_first,
};
use squall_primary_backup::PrimaryBackup;
use squall_run::Pack as _;
use std::{fs, path::Path, process::Command};

#[test]
fn the_broken_store_fails_with_a_witness_and_replays() {
    let dir = tempfile::tempdir().unwrap();
    let out = squall(
        dir.path(),
        &[
            "run",
            &scenario("tutorial/00-broken-store.yaml"),
            "--verbose",
        ],
    );
    let shown = text(&out.stdout);
    assert_eq!(
        out.status.code(),
        Some(0),
        "a canary that fails must exit with 0: {shown}"
    );
    for expect in [
        "INVALID  00-broken-store",
        "tickets          invalid",
        "no order of the operations allows that",
        "partition-1",
        "█",
        "replay",
    ] {
        assert!(shown.contains(expect), "missing {expect:?} in:\n{shown}");
    }
    let digest = |shown: &str| {
        shown
            .lines()
            .find(|l| l.starts_with("digest"))
            .unwrap()
            .to_string()
    };
    let again = squall(
        dir.path(),
        &["replay", "reports/latest/00-broken-store/0", "--verbose"],
    );
    assert_eq!(
        digest(&text(&again.stdout)),
        digest(&shown),
        "the replay must have the same digest"
    );
    let history = std::fs::read(
        dir.path()
            .join("reports/latest/00-broken-store/0/history.jsonl"),
    )
    .unwrap();
    let decoded = squall_history::read_jsonl(&history[..], PrimaryBackup.dialect()).unwrap();
    assert!(
        digest(&shown).ends_with(&squall_history::digest_of(&decoded)),
        "the saved history must have the run's digest"
    );
}

#[test]
fn json_has_the_documented_keys() {
    let dir = tempfile::tempdir().unwrap();
    let out = squall(
        dir.path(),
        &["run", "--json", &scenario("tutorial/00-broken-store.yaml")],
    );
    let json: serde_json::Value = serde_json::from_slice(&out.stdout).unwrap();
    assert_eq!(json["format"], 3);
    assert_eq!(json["scenario"], "00-broken-store");
    assert_eq!(json["verdict"], "invalid");
    assert_eq!(json["checkers"]["tickets"], "invalid");
    assert_eq!(json["digest"].as_str().unwrap().len(), 64);
    for key in ["seed", "coverage", "sim_s", "cpu_s", "rss_mb"] {
        assert!(!json[key].is_null(), "{key} is missing: {json}");
    }
    assert!(
        json["ops"]["ok"].as_u64().unwrap() > 100
            && json["ops"]["fail"].is_u64()
            && json["ops"]["info"].is_u64()
    );
}

#[test]
fn invalid_input_gets_an_error_message_and_exit_code() {
    let dir = tempfile::tempdir().unwrap();
    let bad = dir.path().join("bad.yaml");
    std::fs::write(&bad, "format: 1\nname: bad\nworkloads: []\nduration: 5s\n").unwrap();
    let unknown_system = dir.path().join("unknown-system.yaml");
    std::fs::write(
        &unknown_system,
        "format: 1\nname: s\nsystem: oracle\nworkloads: [ register: {} ]\nduration: 1s\n",
    )
    .unwrap();
    let first = scenario("smoke/first.yaml");
    let plan = dir.path().join("plan.yaml");
    std::fs::write(&plan, squall(dir.path(), &["plan", &first]).stdout).unwrap();
    let path_as_seed = dir.path().join("path-as-seed.yaml");
    std::fs::write(
        &path_as_seed,
        std::fs::read_to_string(&plan)
            .unwrap()
            .replace("seed: \"0\"", "seed: /etc"),
    )
    .unwrap();
    std::fs::write(
        dir.path().join("unsupported.yaml"),
        quick("unsupported", "").replace("tickets: { clients: 2, think: 50ms }", "kv: {}"),
    )
    .unwrap();
    let cases: [(&[&str], i32, &str); 12] = [
        (
            &["run", "unsupported.yaml"],
            65,
            "a workload needs one of the keys `tickets`, `script`",
        ),
        (
            &["run", "plan.yaml", "--seeds", "0..9"],
            2,
            "is a plan, so a seed has no effect",
        ),
        (
            &["run", "path-as-seed.yaml"],
            65,
            "`seed` must be a name of letters, digits and dashes, found `/etc`",
        ),
        (&["run", "nowhere.yaml"], 2, "nowhere.yaml: No such file"),
        (
            &["run", "bad.yaml"],
            65,
            "`workloads` must have at least one workload",
        ),
        (
            &["run", "unknown-system.yaml"],
            65,
            "`system` must be a system under test, found `oracle`",
        ),
        (
            &["run", &first, "--bug", "no-such"],
            65,
            "there is no planted bug `no-such`: use one of `forget-vote`",
        ),
        (
            &["run", &first, "--bug", "stale-raed"],
            65,
            "there is no planted bug `stale-raed`: did you mean `stale-read`?",
        ),
        (&["replay", &first], 2, "is a scenario, not a plan"),
        (
            &["run", &first, "--seeds", "5..5"],
            2,
            "5..5 is empty: the end is excluded",
        ),
        (
            &["run", &first, "--no-such-option"],
            2,
            "unexpected argument",
        ),
        (&["list", "faults", "--help"], 0, ""),
    ];
    for (args, code, expect) in cases {
        let out = squall(dir.path(), args);
        assert_eq!(
            out.status.code(),
            Some(code),
            "{args:?}: {}",
            text(&out.stderr)
        );
        assert!(
            text(&out.stderr).contains(expect),
            "{args:?}: {}",
            text(&out.stderr)
        );
    }
}

#[test]
fn list_prints_every_topic() {
    let dir = tempfile::tempdir().unwrap();
    for (what, expect) in [
        ("systems", "primary-backup"),
        ("faults", "isolate"),
        ("workloads", "compare-and-swap"),
        ("checkers", "replicas-equal"),
        ("models", "store"),
        ("bugs", "ack-before-sync"),
        ("bugs", "System `etcd`:"),
        ("checkers", "All systems:"),
        ("failpoints", "System `etcd`:"),
        ("workloads", "System `primary-backup`:"),
        ("targets", "followers"),
        ("events", "leader-changed"),
        ("formats", "json"),
    ] {
        let out = squall(dir.path(), &["list", what]);
        let shown = text(&out.stdout);
        assert!(
            out.status.success() && shown.contains(expect),
            "{what}: {shown}"
        );
        assert!(
            shown.lines().all(|l| l.chars().count() <= 110),
            "{what} is too wide:\n{shown}"
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn replay_stops_steps_traces_and_diffs() {
    let dir = tempfile::tempdir().unwrap();
    write_short_first(dir.path());
    expect_exit(
        &squall(dir.path(), &["run", "first.yaml", "--seed", "3", "--save"]),
        0,
    );
    let saved = "reports/latest/first/3";
    let shown = expect_exit(
        &squall(dir.path(), &["replay", saved, "--until", "1.5s"]),
        0,
    );
    for expect in [
        "at 1.500000s",
        "leader",
        "last index",
        "active faults:",
        "open operations:",
        "on the wire:",
        " keys k",
    ] {
        assert!(shown.contains(expect), "missing {expect:?}:\n{shown}");
    }
    assert_eq!(
        shown
            .lines()
            .filter(|l| l.starts_with(" n") && (l.contains(" up, ") || l.contains(" down ")))
            .count(),
        5,
        "expected five nodes:\n{shown}"
    );
    let shown: serde_json::Value = serde_json::from_str(&expect_exit(
        &squall(dir.path(), &["replay", saved, "--until", "1.5s", "--json"]),
        0,
    ))
    .unwrap();
    assert!(
        shown["at_ns"] == 1_500_000_000u64 && shown["nodes"]["n1"]["holds"]["keys"].is_object(),
        "{shown}"
    );
    let out = squall(dir.path(), &["replay", saved, "--until", "1h"]);
    assert!(
        text(&out.stderr).contains("the run ends at"),
        "{}",
        text(&out.stderr)
    );
    let steps = expect_exit(
        &squall(
            dir.path(),
            &["replay", saved, "--step", "write-acknowledged"],
        ),
        0,
    );
    assert!(
        steps.starts_with("write-acknowledged, 1 of ") && steps.contains("last index"),
        "{steps}"
    );
    let out = squall(dir.path(), &["replay", saved, "--step", "no-such-thing"]);
    assert!(
        text(&out.stderr).contains("these events did: "),
        "{}",
        text(&out.stderr)
    );
    // A trace is available as text and as an HTML page.
    let printed = expect_exit(
        &squall(dir.path(), &["replay", saved, "--trace", "1s..1.1s"]),
        0,
    );
    assert!(
        printed.lines().count() > 20 && printed.contains(" > n") && printed.contains("Raft/Append"),
        "{printed}"
    );
    let page = expect_exit(
        &squall(
            dir.path(),
            &["replay", saved, "--trace", "1s..1.1s", "--format", "html"],
        ),
        0,
    );
    assert!(
        page.contains(r#""messages":[["#) && page.contains("Arrows are messages"),
        "the page shows no messages"
    );
    for (window, why) in [
        ("1s", "is not an interval"),
        ("2s..1s", "write the earlier time first"),
        ("1h..2h", "the run ends at"),
    ] {
        let out = squall(dir.path(), &["replay", saved, "--trace", window]);
        assert!(
            text(&out.stderr).contains(why),
            "{window}: {}",
            text(&out.stderr)
        );
    }
    let causes = expect_exit(
        &squall(
            dir.path(),
            &[
                "replay",
                saved,
                "--trace",
                "0s..1500ms",
                "--causes-of",
                "c1",
            ],
        ),
        0,
    );
    assert!(
        causes.lines().count() > 1
            && causes
                .lines()
                .last()
                .is_some_and(|last| last.contains(" > c1 ")),
        "{causes}"
    );
    assert!(
        expect_exit(&squall(dir.path(), &["replay", saved, "--diff", saved]), 0)
            .contains("the two histories are identical")
    );
    // With another timing seed, the run diverges at some entry.
    let plan = fs::read_to_string(dir.path().join(saved).join("plan.yaml")).unwrap();
    let other: String = plan
        .lines()
        .map(|l| {
            if l.starts_with("world_seed") {
                "world_seed: 77\n".to_string()
            } else {
                format!("{l}\n")
            }
        })
        .collect();
    fs::write(dir.path().join("other.yaml"), other).unwrap();
    let shown = expect_exit(
        &squall(dir.path(), &["replay", "other.yaml", "--diff", saved]),
        1,
    );
    assert!(
        shown.starts_with(&format!(
            "- other.yaml (run now)\n+ {saved} (as recorded)\n"
        )) && shown.contains("they first differ at entry ")
            && !shown.contains('{'),
        "{shown}"
    );
    let history = fs::read_to_string(dir.path().join(saved).join("history.jsonl")).unwrap();
    let (rest, last) = history.trim_end().rsplit_once('\n').unwrap();
    let later = format!("{rest}\n{}\n", last.replace("\"t\":", "\"t\":1"));
    fs::write(dir.path().join("later.jsonl"), later).unwrap();
    let compare = ["replay", saved, "--diff", "later.jsonl", "--ignore-times"];
    expect_exit(&squall(dir.path(), &compare[..4]), 1);
    expect_exit(&squall(dir.path(), &compare), 0);
    // A run that was saved by a different build replays with a warning.
    let run = dir.path().join(saved).join("run.json");
    let run_json = fs::read_to_string(&run).unwrap();
    let source = run_json.split("\"source_sha256\": \"").nth(1).unwrap()[..64].to_string();
    fs::write(&run, run_json.replace(&source, &"0".repeat(64))).unwrap();
    let out = squall(dir.path(), &["replay", saved]);
    expect_exit(&out, 0);
    assert!(
        text(&out.stderr).contains("this run was saved by a different build (sources differ"),
        "{}",
        text(&out.stderr)
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_saved_run_has_all_its_files() {
    let dir = tempfile::tempdir().unwrap();
    expect_exit(
        &squall(
            dir.path(),
            &["run", &scenario("tutorial/04-when.yaml"), "--save"],
        ),
        0,
    );
    let saved = dir.path().join("reports/latest/04-when/0");
    let read =
        |name: &str| fs::read_to_string(saved.join(name)).unwrap_or_else(|e| panic!("{name}: {e}"));
    assert_eq!(
        read("scenario.yaml"),
        fs::read_to_string(scenario("tutorial/04-when.yaml")).unwrap()
    );
    assert!(read("plan.yaml").contains("world_seed"));
    let verdict: serde_json::Value = serde_json::from_str(&read("verdict.json")).unwrap();
    assert_eq!(
        (&verdict["format"], &verdict["verdict"]),
        (&1.into(), &"valid".into())
    );
    let run: serde_json::Value = serde_json::from_str(&read("run.json")).unwrap();
    for key in [
        "squall",
        "commit",
        "source_sha256",
        "lock_sha256",
        "digest",
        "command",
    ] {
        assert!(!run[key].is_null(), "{key}: {run}");
    }
    let timeline = read("timeline.txt");
    for expect in [
        "n1 ",
        "c5 ",
        "partition-1 ",
        "pause-1 ",
        "kill-1 ",
        "leads term",
        "L leader",
    ] {
        assert!(timeline.contains(expect), "missing {expect:?}:\n{timeline}");
    }
    let log = read("nodes/n1.log");
    assert!(
        log.contains("first boot, empty disk")
            && log.contains("appends")
            && log.contains("[partition-1] cut"),
        "{log}"
    );
    for file in ["history.jsonl", "report.txt"] {
        assert!(!read(file).is_empty());
    }
    assert!(!saved.with_extension("partial").exists());
}

#[test]
#[ignore = "slow; CI runs it"]
fn new_lint_and_completions_work() {
    let dir = tempfile::tempdir().unwrap();
    expect_exit(&squall(dir.path(), &["new", "my-first.yaml"]), 0);
    assert!(
        expect_exit(&squall(dir.path(), &["lint", "my-first.yaml"]), 0)
            .contains("1 file, 0 errors")
    );
    expect_exit(&squall(dir.path(), &["run", "my-first.yaml"]), 0);
    expect_exit(&squall(dir.path(), &["new", "my-first.yaml"]), 2);
    expect_exit(&squall(dir.path(), &["new", "my first.yaml"]), 2);
    fs::write(
        dir.path().join("bad.yaml"),
        quick(
            "bad",
            "expect: { violation: liveliness }\nbugs: [forget-votes]\n",
        ),
    )
    .unwrap();
    let out = squall(dir.path(), &["lint", ".", "--json"]);
    let errors: Vec<serde_json::Value> = expect_exit(&out, 65)
        .lines()
        .map(|l| serde_json::from_str(l).unwrap())
        .collect();
    assert_eq!(errors.len(), 2, "{errors:?}");
    assert_eq!(
        (&errors[0]["line"], &errors[0]["column"], &errors[0]["help"]),
        (&8.into(), &22.into(), &"did you mean `liveness`?".into())
    );
    assert!(expect_exit(&squall(dir.path(), &["completions", "bash"]), 0).contains("squall"));
    assert!(
        expect_exit(
            &squall(dir.path(), &["lint", &scenarios().display().to_string()]),
            0
        )
        .contains(" 0 errors")
    );
}

#[test]
fn the_committed_schema_is_current() {
    let fresh = expect_exit(&squall(&scenarios(), &["schema"]), 0);
    let saved = fs::read_to_string(scenarios().join("schema.json")).unwrap();
    assert!(
        fresh == saved,
        "scenarios/schema.json is stale: run `squall schema > scenarios/schema.json`"
    );
}

#[test]
fn explain_finds_the_fault_that_a_failure_needs() {
    let dir = tempfile::tempdir().unwrap();
    let source = broken_store(
        "two",
        "  - { at: 100ms, pause: { target: n2, for: 50ms } }\n",
    );
    fs::write(dir.path().join("two.yaml"), source).unwrap();
    expect_exit(&squall(dir.path(), &["run", "two.yaml"]), 1);
    let shown = expect_exit(
        &squall(
            dir.path(),
            &[
                "explain",
                "reports/latest/two/0",
                "--budget",
                "60",
                "--verbose",
            ],
        ),
        0,
    );
    let line = |prefix: &str| {
        shown
            .lines()
            .find(|line| line.starts_with(prefix))
            .unwrap_or_else(|| panic!("no {prefix:?}:\n{shown}"))
    };
    assert!(
        shown.starts_with("Plan: reports/latest/two/0/cause/plan.yaml on"),
        "{shown}"
    );
    assert!(
        shown.find("partition-1, at") < shown.find("pause-1, at"),
        "the necessary fault must be listed first: {shown}"
    );
    assert!(
        line("partition-1, at 500ms").contains("needed, and enough by itself"),
        "{shown}"
    );
    assert!(line("pause-1, at 100ms").ends_with("not needed"), "{shown}");
    assert!(
        line("Faults hit 3 links").contains("the failure needs the fault on"),
        "{shown}"
    );
    assert!(shown.contains("Timing does not seem to matter"), "{shown}");
    let out = squall(
        dir.path(),
        &["explain", &scenario("tutorial/02-partition.yaml")],
    );
    assert!(
        text(&out.stderr).contains("is a scenario, not a plan"),
        "{}",
        text(&out.stderr)
    );
}

/// Runs `squall explain` on a plan. Returns a function that parses the time, in seconds, that
/// follows a given phrase in the output.
fn explain_times(plan: &[&str]) -> impl Fn(&str) -> f64 {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("plan.yaml"), plan.join("\n")).unwrap();
    let shown = expect_exit(&squall(dir.path(), &["explain", "plan.yaml"]), 0);
    move |words| {
        let (_, after) = shown
            .split_once(words)
            .unwrap_or_else(|| panic!("no {words:?}:\n{shown}"));
        after.split_once('s').unwrap().0.parse().unwrap()
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_violation_after_the_plans_duration_becomes_certain_within_it() {
    let at = explain_times(&[
        "format: 1",
        "name: late",
        "seed: '0'",
        "world_seed: 6015368778505196800",
        "bugs: [watch-ignores-compaction]",
        "cluster: { nodes: 1 }",
        "workloads:",
        "  - { kv: { clients: 2, keys: 4, think: 5ms..15ms, seed: 8021412430405416736 } }",
        "  - { watch: { duration: 200ms..800ms, seed: 4553493819721789750 } }",
        "duration: 1s",
    ]);
    let (fails, certain) = (at("fails at "), at("\nFrom "));
    assert!(
        fails > 1.0 && certain < 1.0,
        "violation at {fails} s, certain from {certain} s"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn explain_dates_the_damage_by_the_response_not_the_request() {
    let at = explain_times(&[
        "format: 1",
        "name: two-leaders",
        "seed: '0'",
        "world_seed: 6015368778505196800",
        "bugs: [campaign-watches-one]",
        "cluster: { nodes: 1 }",
        "workloads: [ election: { clients: 6, think: 20ms..200ms, ttl: 1, \
         seed: 8700534048885592636 } ]",
        "duration: 500ms",
    ]);
    let (fails, certain, damage) = (
        at("fails at "),
        at("\nFrom "),
        at("The damage occurs between "),
    );
    assert!(
        certain < 0.5 && damage > 1.0 && damage < fails,
        "certain from {certain} s, damage at {damage} s, violation at {fails} s"
    );
}

#[test]
fn an_exported_run_replays_in_another_directory() {
    let dir = tempfile::tempdir().unwrap();
    write_short_first(dir.path());
    expect_exit(
        &squall(dir.path(), &["run", "first.yaml", "--seed", "3", "--save"]),
        0,
    );
    let digest =
        |out: &str| serde_json::from_str::<serde_json::Value>(out).unwrap()["digest"].clone();
    let original_digest = digest(&expect_exit(
        &squall(dir.path(), &["replay", "reports/latest/first/3", "--json"]),
        0,
    ));
    let printed = expect_exit(
        &squall(dir.path(), &["export", "reports/latest/first/3"]),
        0,
    );
    assert!(printed.contains("replay first-3.zip"), "{printed}");
    let other_dir = tempfile::tempdir().unwrap();
    fs::rename(
        dir.path().join("first-3.zip"),
        other_dir.path().join("it.zip"),
    )
    .unwrap();
    assert_eq!(
        digest(&expect_exit(
            &squall(other_dir.path(), &["replay", "it.zip", "--json"]),
            0
        )),
        original_digest
    );
    for (file, what) in [("it.zip", "the file"), ("plan.yaml", "a plan")] {
        let given = if file == "it.zip" {
            other_dir.path().join(file)
        } else {
            dir.path().join("reports/latest/first/3").join(file)
        };
        let mut command = crate::support::command(crate::support::binary());
        let out = command
            .args(["replay", "-", "--json"])
            .current_dir(other_dir.path())
            .stdin(fs::File::open(given).unwrap())
            .output()
            .unwrap();
        assert_eq!(
            digest(&text(&out.stdout)),
            original_digest,
            "{what} from standard input: {}",
            text(&out.stderr)
        );
    }
    fs::write(other_dir.path().join("other.zip"), "no zip").unwrap();
    let out = squall(other_dir.path(), &["replay", "other.zip"]);
    assert!(
        out.status.code() == Some(2) && text(&out.stderr).contains("other.zip"),
        "{}",
        text(&out.stderr)
    );
    let out = squall(dir.path(), &["export", "reports"]);
    assert!(
        out.status.code() == Some(2) && text(&out.stderr).contains("has no plan.yaml"),
        "{}",
        text(&out.stderr)
    );
}

#[test]
fn colours_follow_the_environment_variables() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("quick.yaml"), quick("quick", "")).unwrap();
    for (name, value, coloured) in [("CLICOLOR_FORCE", "1", true), ("NO_COLOR", "1", false)] {
        let mut command = crate::support::command(crate::support::binary());
        let out = command
            .args(["run", "quick.yaml"])
            .env(name, value)
            .current_dir(dir.path())
            .output()
            .unwrap();
        assert_eq!(
            text(&out.stdout).contains("\u{1b}["),
            coloured,
            "{name}: {}",
            text(&out.stdout)
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_committed_gallery_is_current() {
    let fresh = tempfile::tempdir().unwrap();
    let gallery = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/gallery");
    let output = Command::new(gallery.join("make"))
        .arg(crate::support::binary())
        .arg(fresh.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", text(&output.stderr));
    let files: Vec<_> = fs::read_dir(fresh.path())
        .unwrap()
        .map(|file| file.unwrap().file_name())
        .collect();
    assert!(files.len() >= 6, "{files:?}");
    for file in files {
        let [fresh, saved] = [fresh.path(), &gallery]
            .map(|dir| fs::read_to_string(dir.join(&file)).unwrap_or_default());
        assert!(
            fresh == saved,
            "{file:?} is stale: run docs/gallery/make and review the result"
        );
    }
}

#[test]
fn a_broken_pipe_does_not_end_a_recording() {
    let node = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut command = crate::support::command(crate::support::binary());
    command
        .arg("record")
        .arg(scenarios().join("smoke/first.yaml"))
        .args(["--endpoints", &node.local_addr().unwrap().to_string()]);
    let mut recording = command.spawn().unwrap();
    let connection = node.accept().unwrap();
    // The kernel sends SIGPIPE for a write to a node that has just died.
    rustix::process::kill_process(
        rustix::process::Pid::from_child(&recording),
        rustix::process::Signal::PIPE,
    )
    .unwrap();
    drop((connection, node));
    let status = recording.wait().unwrap();
    assert!(status.code().is_some(), "{status}");
}

#[test]
fn output_to_a_full_disk_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("s.yaml"), crate::support::quick("s", "")).unwrap();
    let full = || fs::File::create("/dev/full").unwrap();
    for line in [
        "run s.yaml --save",
        "plan s.yaml",
        "completions bash",
        "--help",
    ] {
        let mut command = crate::support::command(crate::support::binary());
        command.args(line.split(' ')).current_dir(&dir);
        let output = command.stdout(full()).output().unwrap();
        expect_exit(&output, 2);
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(error.contains("cannot write to standard output"), "{error}");
        expect_exit(&command.stderr(full()).output().unwrap(), 2);
    }
    assert!(dir.path().join("reports/latest/s/0/plan.yaml").exists());
}
