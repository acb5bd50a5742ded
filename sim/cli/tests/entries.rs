//! Tests that each bug has exactly one entry, and that its reports show one run and all that is known.

use crate::{
    causes,
    empty_runs::Project,
    support::{expect_exit, scenario, squall},
};
use serde_json::{Value, json};
use std::{fs, process::Command};

const SWEEP: &str = "sweep s.yaml --seed 0 --jobs 1";
const FAILED_WRITES: &str = "{ at: 300ms, disk: { io-error: { target: n1, operations: [write], errno: ENOSPC, for: 300ms } } }";
const POWER_LOSS: &str =
    "{ at: 500ms, disk: { lose-unsynced: { target: n1, restart_after: 10ms } } }";

/// Creates a project for the set store with these `bugs`, whose scenario has one fault.
fn journal(bugs: &str, fault: &str) -> Project {
    let project = Project::new();
    project.write("journal.c", include_str!("entries/journal.c"));
    project.write("http.h", include_str!("entries/http.h"));
    let mut cc = Command::new("cc");
    cc.args(["-g", "-o", "journal", "journal.c"]);
    assert!(cc.current_dir(project.path()).status().unwrap().success());
    let system = format!(
        "format: 1\nname: journal\nbinary: ./journal\nargs: ['{bugs}']\nports: {{ client: 8080 }}\n\
         setup: [{{ run: [sh, -c, 'echo hello'] }}]\nprotocol: http\n\
         http: {{ set: {{ read: 'GET /set/{{key}}', add: 'POST /set/{{key}}' }} }}\n"
    );
    project.write("system.yaml", &system);
    project.write("squall.toml", "format = 1\nsystem = 'system.yaml'\n");
    let load = "workloads: [set: { clients: 2, keys: 1, think: 100ms }]";
    project.scenario(1, &[load, "\ncluster: { nodes: 1 }\nfaults: [", fault, "]"]);
    project
}

fn bugs(project: &Project, line: &str) -> Vec<Value> {
    let sweep: Value =
        serde_json::from_str(&project.expect(&format!("{line} --json"), 1, &[])).unwrap();
    sweep["bugs"].as_array().unwrap().clone()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn mark(project: &Project, bug: &Value) {
    let line = format!(
        "night mark-known {} --link T-1 --until 2999-01-01",
        text(&bug["id"])
    );
    project.expect(&line, 0, &[]);
}

fn drafts(project: &Project) -> Vec<String> {
    let files = fs::read_dir(project.path().join("issues")).unwrap();
    files
        .map(|it| fs::read_to_string(it.unwrap().path()).unwrap())
        .collect()
}

#[test]
#[ignore = "slow; CI runs it"]
fn two_defects_in_one_run_have_two_entries_and_neither_mark_hides_the_other() {
    let project = journal("sticky", FAILED_WRITES);
    let parts = [
        "FAIL  liveness/no-writes",
        "Undone write: ",
        "it ended with",
        "n1 restarted between",
    ];
    let summary = project.expect(&format!("{SWEEP} --verbose"), 1, &parts);
    assert!(
        !summary.contains("waits in") && !summary.contains("libc"),
        "{summary}"
    );

    project.expect(
        &format!("{SWEEP} --cause-share 0%"),
        1,
        &["`squall sweep --resume`"],
    );
    let all = bugs(&project, "sweep --resume reports/latest --cause-share 25%");
    assert_eq!(all.len(), 2, "{all:?}");
    for bug in &all {
        assert_eq!(bug["cause"]["place"], json!(["failed write of log"]));
        let replay = format!("replay {}", text(&bug["smallest_run"]));
        project.expect(&replay, 1, &[text(&bug["reason"])]);
    }
    project.expect(
        "shrink reports/latest/s/0/cause-liveness --budget 20k-units",
        0,
        &["liveness/no-writes: "],
    );
    project.expect("night add --issues issues", 1, &[]);
    assert_eq!(drafts(&project).len(), 2);

    for (marked, other) in [(0, 1), (1, 0)] {
        _ = fs::remove_file(project.path().join("known-failures.yaml"));
        mark(&project, &all[marked]);
        let left = bugs(&project, SWEEP);
        assert_eq!(
            Vec::from_iter(left.iter().map(|it| &it["id"])),
            [&all[other]["id"]]
        );
    }
    mark(&project, &all[0]);
    project.expect(SWEEP, 0, &["T-1"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_draft_has_the_cause_the_stack_the_setup_and_the_requests() {
    let project = journal("header", POWER_LOSS);
    project.expect(SWEEP, 1, &[]);
    for (dir, run) in [("a", "s/0/cause"), ("b", "s/0")] {
        project.expect(
            &format!("export --standalone {dir} reports/latest/{run}"),
            0,
            &[],
        );
        let draft = fs::read_to_string(project.path().join(dir).join("report.md")).unwrap();
        for part in [
            "the loss of the unsynced contents of `header`",
            "file never synced",
            "write_header (journal.c:16)",
            "sh -c \"echo hello\"",
            "to n1: POST /set/set1 \"",
        ] {
            assert!(draft.contains(part), "{draft}");
        }
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_entry_without_a_place_covers_only_failures_that_need_the_same_faults() {
    let project = causes::project(&[("a", "k1", causes::POWER_LOSS)]);
    let sweep = "sweep plans --jobs 1 --system system.yaml";
    assert_eq!(
        bugs(&project, sweep)[0]["cause"]["place"],
        json!(["needs restart"])
    );
    let records = fs::read_to_string(project.path().join("reports/latest/records.jsonl")).unwrap();
    assert!(
        records.contains(r#""fault_classes":["power-loss","restart""#),
        "{records}"
    );
    for (place, code) in [
        ("needs failed-sync", 1),
        ("needs at most an outage", 1),
        ("needs restart", 0),
        ("unknown", 0),
    ] {
        let cause = format!("{{ manifestation: missed-write, place: {place} }}");
        let list = format!(
            "format: 1\nknown_failures: [{{ link: T-1, until: 2999-01-01, cause: {cause} }}]\n"
        );
        project.write("known-failures.yaml", &list);
        project.expect(sweep, code, &[]);
    }
}

#[test]
#[ignore = "shrinks two runs of the built-in cluster; CI runs it"]
fn a_rule_and_the_panic_that_follows_it_are_one_bug_with_one_example() {
    let project = Project::new();
    for name in ["long-tail", "expiry"] {
        let source = fs::read_to_string(scenario(&format!("nightly/swarm-{name}.yaml"))).unwrap();
        project.write(&format!("{name}.yaml"), &source);
    }
    let sweep =
        "sweep long-tail.yaml expiry.yaml --bug truncate-one-too-many --seed 914476069738 --jobs 1";
    let [bug] = &bugs(&project, &format!("{sweep} --shrink"))[..] else {
        panic!("expected one bug");
    };
    assert_eq!(
        (&bug["count"], bug["merged_ids"].as_array().unwrap().len()),
        (&json!(2), 1)
    );
    let (reason, command) = (text(&bug["reason"]), text(&bug["commands"][0]));
    let replay = &command[command.find("replay ").unwrap()..];
    project.expect(replay, 1, &[reason]);

    let table = project.expect("night add --issues issues", 1, &[]);
    assert_eq!(table.matches(" new ").count(), 1, "{table}");
    let [draft] = &drafts(&project)[..] else {
        panic!("expected one draft");
    };
    let dir = replay.rsplit(' ').next().unwrap();
    let story = fs::read_to_string(project.path().join(dir).join("story.txt")).unwrap();
    let example = dir.split_once("/swarm-").unwrap().1;
    assert!(
        [reason, example, story.trim_end()]
            .iter()
            .all(|it| draft.contains(it)),
        "{draft}"
    );
    mark(&project, bug);
    // One seed leaves obligations open.
    project.expect(sweep, 4, &["T-1", "0 failed, 2 known failures"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_sweep_finds_the_bug_behind_a_frequent_one_even_if_that_is_known() {
    let project = journal("header,early", POWER_LOSS);
    let sweep = "sweep s.yaml --count 4 --jobs 1";
    let all = bugs(&project, sweep);
    let by_place = |place: &str| {
        let found = all.iter().find(|it| it["cause"]["place"] == json!([place]));
        found.unwrap_or_else(|| panic!("no bug at `{place}`: {all:?}"))
    };
    let (frequent, hidden) = (
        by_place("lost contents of header"),
        by_place("lost contents of log"),
    );
    assert_eq!((all.len(), &frequent["count"]), (2, &json!(4)));
    let replay = format!("replay {}", text(&hidden["smallest_run"]));
    let output = squall(project.path(), &Vec::from_iter(replay.split(' ')));
    assert!(expect_exit(&output, 1).contains(text(&hidden["reason"])));
    let assumption = "assumes that no power loss undoes the contents of `header`";
    assert!(
        String::from_utf8_lossy(&output.stderr).contains(assumption),
        "{output:?}"
    );
    let parallel = bugs(&project, "sweep s.yaml --count 4 --jobs 3");
    assert!(
        parallel
            .iter()
            .map(|it| &it["runs"])
            .eq(all.iter().map(|it| &it["runs"]))
    );

    project.expect(
        &format!("{sweep} --max-fail 2"),
        1,
        &["2/4+2", "contents of `log`"],
    );

    mark(&project, frequent);
    let note = format!("the bug {} hid this one in seed", text(&frequent["id"]));
    project.expect(sweep, 1, &[&note, assumption, "4/4+", "4 known failures"]);
    mark(&project, hidden);
    project.expect(sweep, 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_rerun_that_passes_with_a_bug_masked_is_not_a_passing_seed() {
    let project = journal("header", POWER_LOSS);
    project.expect(
        "sweep s.yaml --count 3 --jobs 1",
        1,
        &["0 passed, 3 failed"],
    );
    project.expect("sweep --resume reports/latest", 1, &[]);
    let reruns = fs::read_to_string(project.path().join("reports/latest/reruns.jsonl")).unwrap();
    assert_eq!(reruns.lines().count(), 3, "{reruns}");
    assert_eq!(
        fs::read_dir(project.path().join("reports/latest/s"))
            .unwrap()
            .count(),
        3
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_consequence_of_a_masked_bug_does_not_hide_another_bug_with_that_symptom() {
    let project = journal("header,hang", POWER_LOSS);
    let sweep = "sweep s.yaml --count 2 --jobs 1";
    let all = bugs(&project, sweep);
    assert_eq!(all.len(), 2, "{all:?}");
    let is_header = |it: &&Value| it["cause"]["place"] == json!(["lost contents of header"]);
    mark(&project, all.iter().find(is_header).unwrap());
    project.expect(sweep, 1, &["liveness/not-served", "2/2+2"]);
}

/// Creates a project in which a known bug hides another in every run.
fn journal_with_a_known_header() -> Project {
    let project = journal("header,early", POWER_LOSS);
    let all = bugs(&project, SWEEP);
    let is_header = |it: &&Value| it["cause"]["place"] == json!(["lost contents of header"]);
    mark(&project, all.iter().find(is_header).unwrap());
    project
}

fn records(project: &Project) -> Vec<Value> {
    let all = fs::read_to_string(project.path().join("reports/latest/records.jsonl")).unwrap();
    all.lines()
        .map(|it| serde_json::from_str(it).unwrap())
        .collect()
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_sweep_in_which_no_run_gets_past_a_known_bug_does_not_pass() {
    let project = journal_with_a_known_header();
    let parts = [
        "UNKNOWN  nothing behind the known failures of s was tested",
        "1 failed run not repeated to find hidden bugs",
    ];
    project.expect(&format!("{SWEEP} --budget 1-units"), 4, &parts);
    project.expect("merge reports/latest --reports merged", 4, &parts[..1]);
    let resumed = project.expect(
        "sweep --resume reports/latest --budget 1M-units",
        1,
        &["1/1+1"],
    );
    assert!(!resumed.contains("nothing behind"), "{resumed}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_limit_ends_the_reruns_at_any_number_of_jobs_and_the_rest_is_reported() {
    let project = journal_with_a_known_header();
    // The second batch has two reruns, and the limit allows one of them. The two that failed are left too.
    for jobs in [1, 3] {
        let line = format!("sweep s.yaml --count 3 --max-fail 2 --jobs {jobs}");
        project.expect(
            &line,
            1,
            &["3/3+2", "+ counts 2 reruns", "3 failed runs not repeated"],
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn every_failed_rerun_can_be_replayed() {
    let project = journal("header,early", POWER_LOSS);
    let sweep = "sweep s.yaml --count 6 --jobs 1";
    let replay_all = || {
        let mut reruns = records(&project);
        reruns.retain(|it| it["notes"]["masked"].is_string());
        assert!(reruns.len() > 3, "{reruns:?}");
        for rerun in reruns {
            project.expect(&format!("replay {}", text(&rerun["kept"])), 1, &[]);
        }
    };
    let all = bugs(&project, sweep);
    replay_all();
    all.iter().for_each(|it| mark(&project, it));
    project.expect(sweep, 0, &[]);
    replay_all();
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_resumed_sweep_makes_the_reruns_of_its_known_failures() {
    let project = journal_with_a_known_header();
    project.expect(SWEEP, 1, &["1/1+1"]);
    // This leaves the sweep as an interruption before the rerun does.
    let seed = format!("{}\n", records(&project)[0]);
    project.write("reports/latest/records.jsonl", &seed);
    fs::remove_dir_all(project.path().join("reports/latest/s/0-masked1")).unwrap();
    for _ in 0..2 {
        project.expect(
            "sweep --resume reports/latest",
            1,
            &["1/1+1", "contents of `log`"],
        );
    }
}
