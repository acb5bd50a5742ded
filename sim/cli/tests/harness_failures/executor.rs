//! Tests that `run`, `sweep` and `test` have the same options, limits and records.

use crate::support::{broken_store, expect_exit, files_below, misbehaving, quick, run, text};
use serde_json::Value;
use std::fs;
use tempfile::TempDir;

/// A directory with scenarios that pass, fail, hang and exhaust memory.
struct Scenarios(TempDir);

impl Scenarios {
    fn new() -> Scenarios {
        let dir = Scenarios(tempfile::tempdir().unwrap());
        dir.write("quick.yaml", &quick("quick", ""));
        dir.write("broken.yaml", &broken_store("broken", ""));
        for name in ["hangs", "crashes", "exhausts-memory", "nondeterministic"] {
            let source = quick(name, "checkers: [no-panic]\n").replace("primary-backup", name);
            dir.write(&format!("{name}.yaml"), &source);
        }
        dir
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    fn write_known(&self, name: &str, fingerprint: &str) {
        let entry = format!("{{ link: T-1, until: 2999-01-01, fingerprint: {fingerprint} }}");
        self.write(name, &format!("format: 1\nknown_failures: [{entry}]\n"));
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    /// Runs a command, checks its exit code, and returns its standard output and standard error.
    #[track_caller]
    fn expect(&self, line: &str, code: i32) -> (String, String) {
        let output = run(
            &misbehaving(),
            self.0.path(),
            &Vec::from_iter(line.split(' ')),
        );
        (expect_exit(&output, code), text(&output.stderr))
    }

    fn swept(&self) -> Vec<Value> {
        records(&self.read("reports/latest/records.jsonl"))
    }
}

/// Parses records, without the keys that depend on the computer or the time.
fn records(lines: &str) -> Vec<Value> {
    let parse = |line| {
        let mut record: Value = serde_json::from_str(line).unwrap();
        for key in ["cpu_s", "rss_mb", "made", "kept"] {
            record.as_object_mut().unwrap().remove(key);
        }
        record
    };
    lines.lines().map(parse).collect()
}

fn seeds(records: &[Value]) -> Vec<&str> {
    Vec::from_iter(records.iter().map(|it| it["seed"].as_str().unwrap()))
}

#[test]
#[ignore = "slow; CI runs it"]
fn run_and_sweep_select_the_same_seeds_and_write_the_same_records() {
    let dir = Scenarios::new();
    let both = |options: &str, code| {
        dir.expect(&format!("sweep {options} --jobs 1"), code);
        let mut swept = dir.swept();
        for record in &mut swept {
            // Only a sweep looks for the cause of a failure.
            let cause = record
                .pointer_mut("/findings/0")
                .and_then(|it| it.as_object_mut()?.remove("cause"));
            assert_eq!(cause.is_some(), code == 1, "{options}");
        }
        let (printed, _) = dir.expect(&format!("run {options} --json"), code);
        assert_eq!(records(&printed), swept, "{options}");
        swept
    };
    assert_eq!(seeds(&both("quick.yaml --seed 7", 0)), ["7"]);
    assert_eq!(seeds(&both("quick.yaml --seed 7 --count 2", 0)), ["7", "8"]);
    assert_ne!(
        seeds(&both("quick.yaml --seeds-from x --count 1", 0)),
        ["0"]
    );
    assert_eq!(seeds(&both("broken.yaml --count 1", 1)), ["0"]);
}

#[test]
fn run_stops_at_the_same_seed_with_any_number_of_jobs_and_saves_only_that() {
    let dir = Scenarios::new();
    let (printed, _) = dir.expect("run broken.yaml --count 9 --jobs 3 --json --junit j.xml", 1);
    assert_eq!(seeds(&records(&printed)), ["0"]);
    let saved = files_below(&dir.0.path().join("reports/runs"));
    assert_eq!(
        saved.iter().filter(|it| it.ends_with("plan.yaml")).count(),
        1
    );
    assert!(
        dir.read("reports/latest/broken/0/plan.yaml")
            .contains("world_seed")
    );
    assert!(dir.read("j.xml").contains("<failure"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn known_failures_do_not_stop_a_range_and_excuse_one_seed_only_on_request() {
    let dir = Scenarios::new();
    dir.write_known("known-failures.yaml", "tickets");
    let (printed, _) = dir.expect("run broken.yaml --count 2 --json", 0);
    assert_eq!(seeds(&records(&printed)), ["0", "1"]);
    dir.expect("run broken.yaml --count 2 --no-known-failures", 1);
    dir.expect("run broken.yaml --junit j.xml", 1);
    assert!(dir.read("j.xml").contains("<failure"));
    dir.expect(
        "run broken.yaml --junit j.xml --known-failures known-failures.yaml",
        0,
    );
    assert!(!dir.read("j.xml").contains("<failure"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn recheck_takes_an_optional_percentage() {
    let dir = Scenarios::new();
    for command in ["run", "run --count 1", "sweep --count 1"] {
        dir.expect(&format!("{command} --recheck nondeterministic.yaml"), 5);
        dir.expect(&format!("{command} --recheck 0% nondeterministic.yaml"), 0);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn limits_end_a_run_in_the_command_or_in_a_worker() {
    let dir = Scenarios::new();
    for seeds in ["--seed 0", "--count 2"] {
        let line = format!("run hangs.yaml {seeds} --run-timeout 100ms --junit j.xml");
        let (_, error) = dir.expect(&line, 70);
        assert!(
            error.ends_with("error: the run took longer than 100ms: raise --run-timeout\n"),
            "{error}"
        );
        assert!(!dir.read("j.xml").contains("failures=\"0\" errors=\"0\""));
        let line = format!("run exhausts-memory.yaml {seeds} --memory-limit 100MiB");
        let (_, error) = dir.expect(&line, 70);
        assert!(
            error.ends_with("error: the run used more than 100 MiB: raise --memory-limit\n"),
            "{error}"
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_resumed_sweep_keeps_its_limits() {
    let dir = Scenarios::new();
    dir.expect(
        "sweep hangs.yaml --count 2 --jobs 1 --max-fail 1 --run-timeout 100ms",
        70,
    );
    dir.expect("sweep --resume --max-fail 2", 70);
    let resumed = records(&dir.read("reports/latest/records-2.jsonl"));
    assert_eq!(
        resumed[0]["reasons"]["harness"],
        "the run took longer than 100ms"
    );
}

#[test]
fn a_resumed_sweep_repeats_the_runs_that_crashed() {
    let dir = Scenarios::new();
    dir.expect("sweep crashes.yaml --count 2 --jobs 1 --max-fail 1", 70);
    dir.expect("sweep --resume --max-fail 9", 70);
    let resumed = records(&dir.read("reports/latest/records-2.jsonl"));
    let mut seeds = Vec::from_iter(resumed.iter().map(|it| it["seed"].as_str().unwrap()));
    seeds.sort_unstable();
    assert_eq!(seeds, ["0", "1"]);
    // The run that is not repeated still counts.
    let (out, _) = dir.expect("sweep --resume --jobs 1 --max-fail 1", 70);
    assert!(out.contains("2 failed"), "{out}");
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_shrinking_gives_the_same_plan_in_workers() {
    let dir = Scenarios::new();
    dir.expect("run broken.yaml", 1);
    let shrink = |options: &str| {
        dir.expect(
            &format!("shrink reports/latest/broken/0 --budget 1h {options}"),
            0,
        );
        let saved =
            squall_engine::artifacts::SavedRun::new(dir.0.path().join("reports/latest/broken/0"));
        fs::read_to_string(saved.shrunk_run().plan_path()).unwrap()
    };
    assert_eq!(shrink("--jobs 1"), shrink("--jobs 2 --run-timeout 10m"));
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn full_test_has_the_options_of_a_sweep() {
    let dir = Scenarios::new();
    let test = |options: &str, code| {
        let line = Vec::from_iter(
            ["test", "--json", "--jobs=1"]
                .into_iter()
                .chain(options.split(' ')),
        );
        let output = crate::support::squall(dir.0.path(), &line);
        let report: Value = serde_json::from_str(&expect_exit(&output, code)).unwrap();
        (report, text(&output.stderr))
    };
    let (report, notes) = test("--shrink -- false", 1);
    assert_eq!([&report["program"], &report["result"]], ["false", "fail"]);
    assert!(notes.contains("shrinking "), "{notes}");
    let saved = files_below(&dir.0.path().join("reports/runs"));
    assert!(
        saved.iter().any(|it| it.ends_with("plan.min.yaml")),
        "{saved:?}"
    );

    dir.write("save.sh", "echo x >a; echo saved");
    let lossy = "--count=2 --states=2 --check=./check.sh";
    dir.write(
        "check.sh",
        "#!/bin/sh\n! grep -q saved $SQUALL_OUTPUT || test -s a\n",
    );
    let executable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    fs::set_permissions(dir.0.path().join("check.sh"), executable).unwrap();
    test(&format!("{lossy} -- sh save.sh"), 1);
    dir.write_known("k.yaml", "no-panic/failed-check");
    test(&format!("{lossy} --known-failures k.yaml -- sh save.sh"), 0);

    let runs = |options: &str| {
        test(
            &format!("--count=2 --states=2 --check=true {options}-- sh save.sh"),
            0,
        );
        let name = |it: &Value| format!("{} {}", it["scenario"], it["seed"]);
        std::collections::BTreeSet::from_iter(dir.swept().iter().map(name))
    };
    let (all, first, second) = (runs(""), runs("--shard 1/2 "), runs("--shard 2/2 "));
    assert!(first.is_disjoint(&second) && &first | &second == all);

    // A command with one thread has no schedules to explore.
    test("--count=1 --seeds-from x -- true", 4);
    let first = squall_engine::sweep::seed_from_text("x").to_string();
    assert_eq!(seeds(&dir.swept()), [first]);
}
