//! What released commits stored still opens. The fixtures are in `.ci/fixtures`.

mod binaries;
mod claims;
mod digests;
mod formats;
mod inputs;
mod omissions;
mod places;
mod plans;
mod sweeps;
mod whole;

use crate::support::{expect_exit, squall, text};
use serde_json::{Value, json};
use squall_run::{Pack, service};
use squall_scenario::{Plan, Vocabulary};
use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
};
use tempfile::TempDir;

const FIRST: &str = "1657bdb";
const SECOND: &str = "6ceb66f";
const THIRD: &str = "eedefd9c";
const FOURTH: &str = "3c40734a";
const FIFTH: &str = "75e0ba9b";
const SIXTH: &str = "d832eaf0";
const SEVENTH: &str = "0c36d01e";
const EIGHTH: &str = "9fb6c684";
const RELEASES: [&str; 8] = [FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH, EIGHTH];

fn fixture(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../.ci/fixtures")
        .join(release)
        .join(name)
}

fn unpack(release: &str, archive: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    unpack_into(&dir, release, archive);
    dir
}

fn unpack_into(dir: &TempDir, release: &str, archive: &str) {
    assert!(
        Command::new("tar")
            .arg("xzf")
            .arg(fixture(release, archive))
            .current_dir(dir)
            .status()
            .unwrap()
            .success()
    );
}

/// Returns a temporary directory with a release's stored files and inputs, including those that
/// it shares with earlier releases.
fn stored(release: &str) -> TempDir {
    let dir = unpack(release, "stored.tar.gz");
    let inherited: &[&str] = match release {
        FIFTH => &[FOURTH],
        SIXTH => &[FOURTH, FIFTH],
        SEVENTH => &[FIFTH],
        _ => &[],
    };
    if release == SIXTH {
        unpack_into(&dir, FIFTH, "stored.tar.gz");
    }
    let inputs = |release| fs::read_dir(fixture(release, "inputs")).unwrap();
    for input in inherited
        .iter()
        .copied()
        .chain([release])
        .flat_map(inputs)
        .map(Result::unwrap)
    {
        fs::copy(input.path(), dir.path().join(input.file_name())).unwrap();
    }
    dir
}

/// Compiles the programs among a release's inputs, if it has them.
fn compile_programs(dir: &TempDir) {
    for name in ["server", "client", "values", "files", "race"] {
        let source = dir.path().join(name).with_extension("c");
        let mut cc = Command::new("cc");
        cc.args(["-pthread", "-o", name])
            .arg(&source)
            .current_dir(dir);
        assert!(!source.exists() || cc.status().unwrap().success());
    }
}

/// Runs `squall` with whitespace-separated arguments, asserts its exit code, and returns its
/// standard output.
fn stdout(dir: &TempDir, args: &str, code: i32) -> String {
    expect_exit(
        &squall(dir.path(), &args.split_whitespace().collect::<Vec<_>>()),
        code,
    )
}

fn json(dir: &TempDir, args: &str, code: i32) -> Value {
    serde_json::from_str(&stdout(dir, &format!("{args} --json"), code)).unwrap()
}

fn read(dir: &TempDir, path: &str) -> String {
    fs::read_to_string(dir.path().join(path)).unwrap_or_else(|e| panic!("{path}: {e}"))
}

fn documents(text: &str) -> Vec<Value> {
    serde_json::Deserializer::from_str(text)
        .into_iter()
        .map(|value| value.unwrap_or_else(|e| panic!("{e}: {text}")))
        .collect()
}

fn packs() -> [&'static dyn Pack; 3] {
    [
        &squall_etcd::Etcd,
        &squall_primary_backup::PrimaryBackup,
        &squall_primary_backup::PrimaryBackupKv,
    ]
}

#[test]
fn every_listed_release_is_tested() {
    let listed = fs::read_to_string(fixture("", "releases.txt")).unwrap();
    assert_eq!(Vec::from_iter(listed.lines()), RELEASES);
}

/// Counts the faults in a plan's `steps`.
fn faults_in(steps: &serde_json::Value) -> usize {
    use squall_scenario::faults::{GROUPS, find};
    let steps = steps.as_array().into_iter().flatten();
    let keys = steps.flat_map(|step| step.as_object().unwrap().keys());
    keys.filter(|key| find(key).is_some() || GROUPS.contains(&key.as_str()))
        .count()
}

#[test]
#[ignore = "parses about 1,300 files"]
fn released_scenarios_and_plans_parse() {
    let vocabulary = Vocabulary {
        services: packs().map(|pack| Arc::new(service(pack))).into(),
    };
    for (release, scenarios, plans) in [
        (FIRST, 91, 2),
        (SECOND, 143, 156),
        (THIRD, 185, 223),
        (FOURTH, 194, 236),
        (FIFTH, 7, 61),
        (SIXTH, 18, 30),
        (SEVENTH, 11, 12),
        (EIGHTH, 9, 9),
    ] {
        let dir = unpack(release, "scenarios.tar.gz");
        let mut counts = (0, 0);
        for path in crate::support::files_below(dir.path())
            .iter()
            .filter(|path| path.extension().is_some_and(|end| end == "yaml"))
        {
            let source = fs::read_to_string(path).unwrap();
            let name = path.display().to_string();
            // Since 3c40734a, scenarios set parameters that only a pack's profile declares.
            let scenario = if ![FIRST, SECOND, THIRD].contains(&release) {
                squall_scenario::parse_with_profiles(&name, &source, &vocabulary, &|service| {
                    let pack = packs().into_iter().find(|it| it.name() == service.name);
                    pack.unwrap().profile()
                })
            } else {
                squall_scenario::parse(&name, &source, &vocabulary)
            };
            let scenario = scenario.unwrap_or_else(|e| panic!("{e}"));
            let top_level = |key: &str| {
                source
                    .lines()
                    .find_map(|line| line.strip_prefix(key))
                    .map(|value| value.trim_matches('"'))
            };
            assert_eq!(
                top_level("name: "),
                Some(&*scenario.name),
                "{}",
                path.display()
            );
            let Some(world_seed) = top_level("world_seed: ") else {
                counts.0 += 1;
                continue;
            };
            let faults = source
                .lines()
                .skip_while(|line| *line != "faults:")
                .skip(1)
                .take_while(|line| line.starts_with([' ', '-']));
            let bullet = if source.contains("\nfaults:\n- ") {
                "- "
            } else {
                "  - "
            };
            assert_eq!(
                scenario.faults.len(),
                faults.filter(|line| line.starts_with(bullet)).count()
                    + faults_in(&whole::yaml(&source)["steps"]),
                "{}",
                path.display()
            );
            let Ok(plan) = Plan::try_from(scenario) else {
                panic!("{} is no longer a plan", path.display())
            };
            assert_eq!(
                plan.world_seed().to_string(),
                world_seed,
                "{}",
                path.display()
            );
            counts.1 += 1;
        }
        assert_eq!(counts, (scenarios, plans), "{release}");
    }
}

#[test]
#[ignore = "checks two histories of every release"]
fn saved_histories_are_read_whole_and_get_their_recorded_verdicts() {
    // Counts of entries and operations, as the release reported them.
    for (release, run, pack, entries, ops) in [
        (FIRST, "kept-run", 0, 986, 97),
        (FIRST, "kept-run-primary-backup", 2, 1568, 742),
        (SECOND, "kept-run", 0, 1051, 109),
        (SECOND, "kept-run-primary-backup", 1, 154, 63),
        (THIRD, "kept-run", 0, 917, 94),
        (THIRD, "kept-run-primary-backup", 1, 154, 63),
        (FOURTH, "kept-run", 0, 917, 94),
        (FOURTH, "kept-run-primary-backup", 1, 154, 63),
        (FIFTH, "kept-run", 0, 921, 94),
        (FIFTH, "kept-run-primary-backup", 1, 158, 63),
    ] {
        let dir = stored(release);
        let history = squall_history::read_jsonl(
            read(&dir, &format!("{run}/history.jsonl")).as_bytes(),
            packs()[pack].dialect(),
        )
        .unwrap();
        let invocations = history
            .iter()
            .filter(|entry| matches!(entry.what, squall_history::EntryKind::Invoke { .. }));
        assert_eq!(
            (history.len(), invocations.count()),
            (entries, ops),
            "{release} {run}"
        );

        if pack == 0 {
            stdout(&dir, &format!("check {run}/history.jsonl --model kv"), 0);
        }
        let recorded = &documents(&read(&dir, &format!("{run}/verdict.json")))[0];
        let checked = json(
            &dir,
            &format!("check {run}/history.jsonl"),
            i32::from(recorded["verdict"] == "invalid"),
        );
        // Release 1657bdb reported `raft` as valid even for a system without Raft; it is now "not
        // applicable".
        for (name, was) in recorded["checkers"]
            .as_object()
            .unwrap()
            .iter()
            .filter(|(name, _)| pack == 0 || *name != "raft")
        {
            for key in ["verdict", "kind", "at_ns"] {
                assert_eq!(
                    checked["checkers"][name][key], was[key],
                    "{release} {run} {name} {key}"
                );
            }
        }
    }
}

#[test]
#[ignore = "replays runs of every release"]
fn saved_runs_and_exports_replay() {
    for (release, run, scenario, seed, fingerprint) in [
        (FIRST, "kept-run", "stored", "1", None),
        (
            FIRST,
            "kept-run-primary-backup",
            "00-broken-store",
            "7",
            Some("linearizable/no-order"),
        ),
        (SECOND, "kept-run", "stored", "1", None),
        (
            SECOND,
            "kept-run-primary-backup",
            "failing",
            "1",
            Some("tickets/no-order"),
        ),
        (
            SECOND,
            "kept-run-primary-backup/plan.min.yaml",
            "failing",
            "1",
            Some("tickets/no-order"),
        ),
        (
            SECOND,
            "exported.zip",
            "failing",
            "1",
            Some("tickets/no-order"),
        ),
        (FIFTH, "kept-run", "stored", "1", None),
        (
            FIFTH,
            "exported.zip",
            "failing",
            "1",
            Some("tickets/no-order"),
        ),
        (
            FIFTH,
            "kept-run-primary-backup/plan.min.yaml",
            "failing",
            "1",
            Some("tickets/no-order"),
        ),
        (
            FOURTH,
            "kept-run-primary-backup",
            "failing",
            "1",
            Some("tickets/no-order"),
        ),
        (FOURTH, "kept-run", "stored", "1", None),
        (
            FOURTH,
            "exported.zip",
            "failing",
            "1",
            Some("tickets/no-order"),
        ),
        (THIRD, "kept-run", "stored", "1", None),
        (
            THIRD,
            "kept-run-primary-backup",
            "failing",
            "1",
            Some("tickets/no-order"),
        ),
        (
            THIRD,
            "exported.zip",
            "failing",
            "1",
            Some("tickets/no-order"),
        ),
    ] {
        let record = json(
            &stored(release),
            &format!("replay {run}"),
            i32::from(fingerprint.is_some()),
        );
        let found = json!([
            record["scenario"],
            record["seed"],
            record["fingerprint"],
            record["faults"]
        ]);
        assert_eq!(
            found,
            json!([scenario, seed, fingerprint, { "partition": 1 }]),
            "{release} {run}"
        );
    }
}

#[test]
#[ignore = "simulates and checks hundreds of operations"]
fn the_old_broken_store_runs_and_is_checked_as_a_register() {
    let dir = stored(FIRST);
    // The plan names the system, under its old name.
    assert!(stdout(&dir, "check kept-run-primary-backup", 1).contains("linearizable"));
    let caught = json(&dir, "run 00-broken-store.yaml --seeds 0..1", 0);
    assert_eq!(
        caught["canary"],
        json!({ "checker": "linearizable", "caught": true })
    );
    for verb in ["get", "put", "cas"] {
        assert!(
            caught["kinds"][verb]["ok"].as_u64() > Some(50),
            "{verb}: {caught}"
        );
    }
    // Without the partition, the same store and the same checkers find nothing.
    let source = read(&dir, "failing.yaml");
    fs::write(
        dir.path().join("healthy.yaml"),
        &source[..source.find("faults:").unwrap()],
    )
    .unwrap();
    let healthy = json(&dir, "run healthy.yaml", 0);
    assert_eq!(
        json!([
            healthy["checkers"]["linearizable"],
            healthy["checkers"]["durable"]
        ]),
        json!(["valid", "valid"])
    );
    // Plans are written with the current name, and errors in a current scenario still refer to the
    // ticket system.
    assert!(stdout(&dir, "plan 00-broken-store.yaml", 0).contains("system: primary-backup-kv\n"));
    fs::write(
        dir.path().join("typo.yaml"),
        source.replace("register:", "ticket:"),
    )
    .unwrap();
    let linted = squall(dir.path(), &["lint", "typo.yaml"]);
    assert!((expect_exit(&linted, 65) + &text(&linted.stderr)).contains("tickets"));
}

#[test]
#[ignore = "lints the inputs of every release"]
fn released_inputs_are_accepted() {
    for release in [FIRST, SECOND, THIRD, FOURTH] {
        stdout(
            &stored(release),
            "lint failing.yaml mute.yaml vacuous.yaml",
            0,
        );
    }
    let dir = stored(SIXTH);
    compile_programs(&dir);
    for arguments in [
        "outage.yaml --system passing.yaml",
        "own-tests.yaml --system commands.yaml",
        "explore.yaml points.yaml messages.yaml --system files.yaml",
        "requests.yaml --system bank.yaml",
    ] {
        stdout(&dir, &format!("lint {arguments}"), 0);
    }
    let dir = stored(SEVENTH);
    for arguments in [
        "members.yaml watches.yaml scored.yaml",
        "threads.yaml exits.yaml --system till.yaml",
        "pairs.yaml --system tiers.yaml",
    ] {
        stdout(&dir, &format!("lint {arguments}"), 0);
    }
}

#[test]
fn histories_of_other_tools_keep_their_verdicts() {
    let dir = stored(SECOND);
    let valid = json(&dir, "check register.jsonl --model register --witness", 0);
    assert_eq!(valid["orders"], json!([{ "key": "x", "order": [1, 2] }]));
    let stale = json(&dir, "check register.log --model cas-register", 1);
    assert_eq!(
        json!([
            stale["format"],
            stale["calls"],
            stale["counterexample"]["call"]
        ]),
        json!(["jepsen-log", 3, 3])
    );
    assert_eq!(
        json(&dir, "check list-append.edn --model list-append", 1)["anomalies"][0]["kind"],
        "G1a"
    );
}

#[test]
fn a_history_of_1657bdb_is_exported() {
    let check = "check kept-run-primary-backup/history.jsonl --export edn";
    let exported = stdout(&stored(FIRST), check, 0);
    assert_eq!(exported.matches(":type :invoke").count(), 742);
}

#[test]
fn a_report_of_etcds_robustness_tests_keeps_its_verdict() {
    let checked = json(&stored(THIRD), "check operations.json --model kv", 1);
    assert_eq!(checked["calls"], 2);
}

#[test]
fn primary_backup_scripts_accept_both_spellings_but_only_supported_operations() {
    let dir = tempfile::tempdir().unwrap();
    let plan = |system: &str, op: &str, code| {
        let source = format!(
            "format: 1\nname: x\nsystem: {system}\nduration: 2s\n\
             workloads: [script: {{ ops: [{{ at: 1s, {op} }}] }}]\n"
        );
        fs::write(dir.path().join("x.yaml"), source).unwrap();
        stdout(&dir, "plan x.yaml --seed 1", code)
    };
    for op in ["op: take", "ask: take"] {
        assert!(plan("primary-backup", op, 0).contains("op: take"));
    }
    plan("primary-backup-kv", "get: k", 0);
    plan("primary-backup-kv\nworld_seed: 1", "compact: 1", 0);
    plan("primary-backup-kv", "compact: 1", 65);
}
