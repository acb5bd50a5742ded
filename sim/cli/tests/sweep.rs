//! Tests of sweeps and of the commands that use their results. They also check that the results of
//! completed runs are kept when another run, or the sweep itself, fails.

use crate::support::{
    binary, broken_store, expect_exit, in_parallel, misbehaving, quick, run, scenario, squall, text,
};
use rustix::process::{Pid, Signal, kill_process};
use std::{
    collections::BTreeSet,
    fs,
    os::unix::process::ExitStatusExt as _,
    path::Path,
    process::{Child, Command, Stdio},
    time::Duration,
};

fn records(dir: &Path) -> Vec<serde_json::Value> {
    // Each process writes its own file. A kill can leave an incomplete last line, which is skipped.
    let mut files: Vec<_> = fs::read_dir(dir)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    files.retain(|path| {
        path.file_name()
            .unwrap()
            .to_str()
            .unwrap()
            .starts_with("records")
    });
    files.sort();
    let texts = files
        .iter()
        .map(|path| fs::read_to_string(path).unwrap())
        .collect::<Vec<_>>();
    texts
        .iter()
        .flat_map(|text| text.lines())
        .filter_map(|line| serde_json::from_str(line).ok())
        .collect()
}

/// Returns the deterministic fields of each record: scenario, seed, verdict and digest.
fn runs(dir: &Path) -> BTreeSet<String> {
    records(dir)
        .iter()
        .map(|r| {
            format!(
                "{} {} {} {}",
                r["scenario"], r["seed"], r["verdict"], r["digest"]
            )
        })
        .collect()
}

fn write(dir: &Path, name: &str, text: &str) {
    fs::write(dir.join(name), text).unwrap();
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_sweep_reports_in_a_table_in_json_and_in_files() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "quick.yaml", &quick("quick", ""));
    let broken = scenario("tutorial/00-broken-store.yaml");
    let out = squall(
        dir.path(),
        &[
            "sweep",
            "quick.yaml",
            &broken,
            "--count",
            "4",
            "--junit",
            "junit.xml",
            "--github",
        ],
    );
    let shown = expect_exit(&out, 0);
    for expect in [
        "4/4",
        "00-broken-store (canary)",
        "canary caught by `tickets` at seed 0",
        "PASS  5 passed, 0 failed",
    ] {
        assert!(shown.contains(expect), "missing {expect:?}:\n{shown}");
    }
    assert!(shown.lines().all(|l| l.chars().count() <= 100), "{shown}");
    let latest = dir.path().join("reports/latest");
    assert_eq!(
        records(&latest).len(),
        5,
        "a canary's second seed is not run once its first has failed"
    );
    for file in [
        "README.md",
        "sweep.json",
        "00-broken-store/0/plan.yaml",
        "00-broken-store/0/nodes/n1.log",
        "00-broken-store/0/timeline.txt",
    ] {
        assert!(latest.join(file).exists(), "{file} is missing");
    }
    assert!(
        !latest.join("quick").exists(),
        "valid runs must not be saved"
    );
    let page = fs::read_to_string(latest.join("report.html")).unwrap();
    let link = page
        .split("href=\"")
        .nth(1)
        .and_then(|rest| rest.split('"').next())
        .expect("the page of the sweep has a link");
    assert!(
        link == "00-broken-store/0/report.html" && latest.join(link).exists(),
        "{link}"
    );
    let junit = fs::read_to_string(dir.path().join("junit.xml")).unwrap();
    assert!(
        junit.contains("<testsuite name=\"quick\" tests=\"4\"") && junit.contains("failures=\"0\""),
        "{junit}"
    );

    let out = squall(
        dir.path(),
        &[
            "sweep",
            "quick.yaml",
            "--seeds",
            "5..7",
            "--json",
            "--recheck",
            "100%",
        ],
    );
    let json: serde_json::Value = serde_json::from_str(&expect_exit(&out, 0)).unwrap();
    assert_eq!(
        (&json["runs"], &json["rechecked"], &json["failures"]),
        (&2.into(), &2.into(), &serde_json::json!([]))
    );
}

#[test]
fn failures_are_saved_and_counted_and_set_the_exit_code() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "failing.yaml", &broken_store("failing", ""));
    let out = squall(
        dir.path(),
        &[
            "sweep",
            "failing.yaml",
            "--count",
            "6",
            "--max-fail",
            "2",
            "--jobs",
            "1",
            "--github",
            "--junit",
            "j.xml",
        ],
    );
    let shown = expect_exit(&out, 1);
    assert!(shown.contains("cut short: reached --max-fail"), "{shown}");
    let replay = shown
        .lines()
        .find(|l| l.trim().starts_with("squall replay "))
        .unwrap_or_else(|| panic!("{shown}"));
    let saved = replay.trim().strip_prefix("squall replay ").unwrap();
    assert!(
        shown.contains("::error file=failing.yaml,line=1,title=")
            && text(&out.stderr).contains("failing seed "),
        "{shown}"
    );
    assert!(
        fs::read_to_string(dir.path().join("j.xml"))
            .unwrap()
            .contains("<failure")
    );
    expect_exit(&squall(dir.path(), &["replay", saved]), 1);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_crash_hang_or_memory_exhaustion_affects_only_its_seed() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "quick.yaml", &quick("quick", ""));
    for system in ["crashes", "hangs", "exhausts-memory"] {
        write(
            dir.path(),
            &format!("{system}.yaml"),
            &quick(system, "").replace("primary-backup", system),
        );
    }
    // The short timeout applies only to the runs that hang, so that a slow machine cannot trigger
    // it for the others.
    let (mut shown, mut all) = (String::new(), vec![]);
    for args in [
        "quick.yaml crashes.yaml exhausts-memory.yaml --run-timeout 120s --memory-limit 300MiB",
        "hangs.yaml --run-timeout 1s",
    ] {
        let args: Vec<&str> = ["sweep", "--count", "2", "--recheck", "0%"]
            .into_iter()
            .chain(args.split(' '))
            .collect();
        shown += &expect_exit(&run(&misbehaving(), dir.path(), &args), 70);
        all.extend(records(&dir.path().join("reports/latest")));
    }
    let verdicts = |scenario: &str| {
        all.iter()
            .filter(|r| r["scenario"] == scenario)
            .map(|r| r["verdict"].as_str().unwrap())
            .collect::<Vec<_>>()
    };
    assert_eq!(verdicts("quick"), ["valid", "valid"], "{shown}");
    assert_eq!(verdicts("crashes"), ["crashed", "crashed"], "{shown}");
    assert_eq!(verdicts("hangs"), ["timed-out", "timed-out"], "{shown}");
    assert_eq!(
        verdicts("exhausts-memory"),
        ["out-of-memory", "out-of-memory"],
        "{shown}"
    );
    for expect in [
        "FAIL  harness/crashed/",
        "harness/timed-out: 2 runs",
        "the run took longer than 1s",
        "the run used more than 300 MiB",
    ] {
        assert!(shown.contains(expect), "missing {expect:?}:\n{shown}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn runs_are_forked_from_one_prepared_process() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "quick.yaml", &quick("quick", ""));
    let sweep = |reports: &str, extra: &[(&str, &str)]| {
        let prepared = dir.path().join(format!("{reports}.prepared"));
        let mut command = crate::support::command(misbehaving());
        command.args([
            "sweep",
            "quick.yaml",
            "--count",
            "6",
            "--jobs",
            "1",
            "--recheck",
            "0%",
            "--reports",
            reports,
        ]);
        command
            .env("PREPARE_LOG", &prepared)
            .envs(extra.iter().copied())
            .current_dir(dir.path());
        expect_exit(&command.output().unwrap(), 0);
        (
            runs(&dir.path().join(reports).join("latest")),
            fs::read_to_string(prepared).unwrap().lines().count(),
        )
    };
    let (forked, preparations) = sweep("forked", &[]);
    assert_eq!(
        (forked.len(), preparations),
        (6, 1),
        "six runs must share one preparation"
    );
    // Threads do not survive a fork, so a program that already has one starts each run in a new
    // process.
    assert_eq!(
        sweep("threads", &[("SPAWN_THREAD", "1")]),
        (forked.clone(), 1)
    );
    // Runs also start in new processes if the preparation hangs, here on a FIFO that has no reader.
    let fifo = dir.path().join("never");
    assert!(
        Command::new("mkfifo")
            .arg(&fifo)
            .status()
            .unwrap()
            .success()
    );
    let mut command = crate::support::command(misbehaving());
    command.args([
        "sweep",
        "quick.yaml",
        "--count",
        "6",
        "--jobs",
        "1",
        "--run-timeout",
        "2s",
        "--recheck",
        "0%",
        "--reports",
        "stuck",
    ]);
    expect_exit(
        &command
            .env("PREPARE_LOG", fifo)
            .current_dir(dir.path())
            .output()
            .unwrap(),
        0,
    );
    assert_eq!(runs(&dir.path().join("stuck/latest")), forked);
}

#[test]
#[ignore = "slow; CI runs it"]
fn runs_share_a_process_only_if_the_pack_allows_it_and_leaked_state_is_detected() {
    let dir = tempfile::tempdir().unwrap();
    for system in ["leaks-state", "nondeterministic"] {
        let text = quick(system, "checkers: [no-panic]")
            .replace("primary-backup", system)
            .replace("nodes: 3", "nodes: 1");
        write(dir.path(), &format!("{system}.yaml"), &text);
    }
    // Returns one digit for each run: the number of earlier runs in its process.
    let sweep = |args: &str, exit: i32| {
        write(dir.path(), "boots", "");
        let mut command = crate::support::command(misbehaving());
        command
            .args(["sweep", "--jobs", "1"])
            .args(args.split(' '))
            .env("BOOT_LOG", "boots");
        expect_exit(&command.current_dir(dir.path()).output().unwrap(), exit);
        fs::read_to_string(dir.path().join("boots")).unwrap()
    };
    assert_eq!(
        sweep("leaks-state.yaml --count 6 --recheck 0%", 70),
        "012301"
    );
    let verdicts: Vec<_> = records(&dir.path().join("reports/latest"))
        .iter()
        .map(|record| record["verdict"].clone())
        .collect();
    assert_eq!(
        verdicts,
        ["valid", "valid", "valid", "crashed", "valid", "valid"],
        "a crash is the result of one seed"
    );
    assert!(
        records(&dir.path().join("reports/latest"))[3]
            .to_string()
            .contains("it was run 4 of that process")
    );
    assert_eq!(
        sweep(
            "leaks-state.yaml nondeterministic.yaml --count 2 --recheck 0%",
            0
        ),
        "0000",
        "alternating with a pack that cannot share a process must start a new one each time"
    );
    assert_eq!(
        sweep(
            "leaks-state.yaml --count 3 --recheck 0% --memory-limit 100MiB",
            0
        ),
        "000",
        "a process that is close to its memory limit must not be reused"
    );
    assert_eq!(
        sweep("leaks-state.yaml --count 2 --recheck 100%", 5),
        "0010"
    );
}

#[test]
#[ignore = "needs llvm-profdata; run `rustup component add llvm-tools`"]
fn tune_rebuilds_a_program_with_a_profile_of_its_runs() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "quick.yaml", &quick("quick", ""));
    // A stand-in that forwards to `squall` and compiles quickly.
    let source = "fn main() {
        let status = std::process::Command::new(env!(\"SQUALL\"))
            .args(std::env::args_os().skip(1))
            .status()
            .unwrap();
        std::process::exit(status.code().unwrap());
    }";
    write(dir.path(), "program.rs", source);
    let build = r#"flag=$(echo "$2" | cut -d'"' -f2) && echo "$flag" >>flags &&
        mkdir -p "$4/release" &&
        rustc -O "$flag" program.rs -o "$4/release/squall""#;
    write(dir.path(), "build", build);
    let tune = || {
        let mut command = crate::support::command(binary());
        command
            .args(["tune", "quick.yaml", "--count", "2", "--build", "sh build"])
            .env("SQUALL", binary())
            .current_dir(dir.path());
        command.output().unwrap()
    };
    let shown = expect_exit(&tune(), 0);
    let rejected = squall(dir.path(), &["tune", "build", "--build", "touch built"]);
    assert!(
        text(&rejected.stderr).contains("build:1:"),
        "{}",
        text(&rejected.stderr)
    );
    assert!(
        !dir.path().join("built").exists(),
        "an invalid scenario must be reported before the build"
    );
    assert!(
        shown.contains("target/tuned/release/squall\nthe optimized program needs "),
        "{shown}"
    );
    let flags = fs::read_to_string(dir.path().join("flags")).unwrap();
    let (first, second) = flags.trim().split_once('\n').unwrap();
    assert!(
        first.starts_with("-Cprofile-generate=/") && second.starts_with("-Cprofile-use=/"),
        "{flags}"
    );
    // An optimized build whose runs differ is rejected.
    let other = format!(
        "#!/bin/sh\nexec {} \"$@\" --seeds-from elsewhere\n",
        binary().display()
    );
    write(dir.path(), "other", &other);
    write(
        dir.path(),
        "build",
        &format!("{build} && case $flag in *use=*) cat other >\"$4/release/squall\" ;; esac"),
    );
    assert!(
        text(&tune().stderr)
            .contains("gives different runs than a build of the same sources without the profile")
    );
}

#[test]
fn nondeterminism_is_reported_with_the_first_differing_entry() {
    let dir = tempfile::tempdir().unwrap();
    let source =
        quick("coins", "checkers: [no-panic]\n").replace("primary-backup", "nondeterministic");
    write(dir.path(), "coins.yaml", &source);
    let shown = expect_exit(
        &run(
            &misbehaving(),
            dir.path(),
            &["sweep", "coins.yaml", "--count", "1"],
        ),
        5,
    );
    assert!(
        shown.contains("the same plan gave two runs")
            && shown.contains("harness/non-deterministic"),
        "{shown}"
    );
    let record = &records(&dir.path().join("reports/latest"))[0];
    let reason = record["reasons"]["harness"].as_str().unwrap();
    assert!(
        reason.contains("they first differ at entry") && reason.matches("\"hash\":").count() == 2,
        "{reason}"
    );
    let twice = dir.path().join("reports/latest/coins/0-twice");
    assert_ne!(
        fs::read(twice.join("a.jsonl")).unwrap(),
        fs::read(twice.join("b.jsonl")).unwrap()
    );
    assert!(
        fs::read_to_string(twice.join("plan.yaml"))
            .unwrap()
            .contains("world_seed")
    );
}

/// Waits until the sweep in `dir` has begun and has recorded `count` runs, or until `child` has
/// exited.
fn wait_for_records(dir: &Path, count: usize, child: &mut Child) {
    while !(dir.join("sweep.json").exists() && records(dir).len() >= count)
        && child.try_wait().unwrap().is_none()
    {
        std::thread::park_timeout(Duration::from_millis(2));
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn resuming_after_a_signal_gives_the_same_records() {
    const RUNS: usize = 16;
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "quick.yaml", &quick("quick", ""));
    let args = [
        "sweep",
        "quick.yaml",
        "--count",
        &RUNS.to_string(),
        "--jobs",
        "2",
    ];
    expect_exit(
        &squall(dir.path(), &[&args[..], &["--reports", "whole"]].concat()),
        0,
    );
    let whole = runs(&dir.path().join("whole/latest"));
    assert_eq!(whole.len(), RUNS);
    for (signal, after) in [
        (Signal::KILL, 0),
        (Signal::KILL, 8),
        (Signal::INT, 4),
        (Signal::TERM, 6),
    ] {
        // Returns the reports directory if the signal hit a sweep in progress. If this thread
        // stalls, the sweep may finish first.
        let interrupt = |attempt: u32| {
            let reports = format!("part-{after}-{attempt}");
            let latest = dir.path().join(&reports).join("latest");
            let mut command = crate::support::command(binary());
            command
                .args(args)
                .args(["--reports", &reports, "--junit", &format!("{reports}.xml")])
                .current_dir(dir.path())
                .stdout(Stdio::null())
                .stderr(Stdio::null());
            let mut child = command.spawn().unwrap();
            wait_for_records(&latest, after, &mut child);
            if child.try_wait().unwrap().is_none() {
                kill_process(Pid::from_child(&child), signal).unwrap();
            }
            let status = child.wait().unwrap();
            let done = records(&latest).len();
            if done == RUNS {
                return None;
            }
            let expected = if signal != Signal::KILL {
                (Some(130), None)
            } else {
                (None, Some(9))
            };
            assert_eq!(
                (status.code(), status.signal()),
                expected,
                "{signal:?} after {done} runs"
            );
            assert!(
                done >= after,
                "{signal:?} lost records: {done} are left of at least {after}"
            );
            Some((reports, latest, done))
        };
        let (reports, latest, done) = (0..20)
            .find_map(interrupt)
            .expect("the sweep always finished before the signal arrived");
        let history = format!("{reports}.jsonl");
        let add = || {
            squall(
                dir.path(),
                &["night", "add", &reports, "--nights", &history],
            )
        };
        if done > 0 {
            assert!(expect_exit(&add(), 4).contains("INCOMPLETE"));
        }
        // Simulate a write that the kill cut short.
        let mut torn = fs::read(latest.join("records.jsonl")).unwrap_or_default();
        torn.extend_from_slice(b"{\"format\":1,\"scen");
        fs::write(latest.join("records.jsonl"), torn).unwrap();
        expect_exit(
            &squall(dir.path(), &["sweep", "--resume", "--reports", &reports]),
            0,
        );
        assert_eq!(
            runs(&latest),
            whole,
            "after {signal:?} with {done} runs done"
        );
        assert_eq!(records(&latest).len(), RUNS, "no run is recorded twice");
        let junit = fs::read_to_string(dir.path().join(format!("{reports}.xml"))).unwrap();
        assert!(!junit.contains("<error"), "{junit}");
        let table = expect_exit(&add(), 0);
        assert!(
            table.contains("night 1 of 1") && table.contains("16 runs, no findings"),
            "{table}"
        );
    }
    // A sweep cannot be resumed after its scenario has changed.
    write(dir.path(), "quick.yaml", &quick("quick", "sometimes: []\n"));
    let out = squall(dir.path(), &["sweep", "--resume", "whole/latest"]);
    expect_exit(&out, 2);
    assert!(
        text(&out.stderr).contains("quick.yaml has changed since the sweep began"),
        "{}",
        text(&out.stderr)
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn two_processes_on_one_sweep_lose_nothing_and_count_nothing_twice() {
    kill_one_of_two_processes(4..5);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_two_processes_on_one_sweep_lose_nothing_and_count_nothing_twice() {
    kill_one_of_two_processes(0..10);
}

/// Starts a sweep of 30 runs in two processes for each `n` in `rounds`, and kills one process once
/// `3 * n` runs are recorded: the first process if `n` is even, otherwise the second.
fn kill_one_of_two_processes(rounds: std::ops::Range<usize>) {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "quick.yaml", &quick("quick", ""));
    let digest = |out: &std::process::Output| {
        let json: serde_json::Value = serde_json::from_str(&expect_exit(out, 0)).unwrap();
        (
            json["records_digest"].to_string(),
            json["runs"].as_u64().unwrap(),
        )
    };
    let whole = digest(&squall(
        dir.path(),
        &[
            "sweep",
            "quick.yaml",
            "--count",
            "30",
            "--json",
            "--reports",
            "whole",
        ],
    ));
    let start = |args: &[&str]| {
        crate::support::command(binary())
            .args(args)
            .current_dir(dir.path())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap()
    };
    in_parallel(rounds, |nth| {
        let reports = format!("two-{nth}");
        let mut first = start(&[
            "sweep",
            "quick.yaml",
            "--count",
            "30",
            "--jobs",
            "1",
            "--json",
            "--reports",
            &reports,
        ]);
        let latest = dir.path().join(&reports).join("latest");
        wait_for_records(&latest, 0, &mut first);
        let latest = latest.to_str().unwrap();
        // This happens when a scheduler restarts a task that is still running.
        let second = start(&["sweep", "--resume", latest, "--jobs", "1", "--json"]);
        let killed_after = 3 * nth;
        wait_for_records(Path::new(latest), killed_after, &mut first);
        let (mut victim, survivor) = if nth % 2 == 0 {
            (first, second)
        } else {
            (second, first)
        };
        victim.kill().unwrap();
        victim.wait().unwrap();
        assert_eq!(
            digest(&survivor.wait_with_output().unwrap()),
            whole,
            "killed after {killed_after} runs"
        );
        assert_eq!(
            digest(&squall(
                dir.path(),
                &[
                    "merge",
                    latest,
                    "--json",
                    "--reports",
                    &format!("merged-{nth}")
                ]
            )),
            whole
        );
    });
}

/// Returns a signal mask from `/proc/PROCESS/status`. `set` is `SigCgt` for handled signals or
/// `SigIgn` for ignored ones.
#[cfg(target_os = "linux")]
fn signals(process: &str, set: &str) -> u64 {
    let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    let mask = status
        .lines()
        .find_map(|line| line.strip_prefix(set)?.strip_prefix(':'));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .unwrap_or(0)
}

/// Starts a command and sends it `signal` once it has a handler for SIGTERM. Returns its exit
/// status and output.
#[cfg(target_os = "linux")]
fn run_and_signal(
    dir: &std::path::Path,
    command: &[&str],
    signal: &str,
) -> (std::process::ExitStatus, String) {
    let mut child = crate::support::command(command[0])
        .args(&command[1..])
        .current_dir(dir)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let id = child.id().to_string();
    while signals(&id, "SigCgt") >> 14 & 1 == 0 && child.try_wait().unwrap().is_none() {
        std::thread::park_timeout(Duration::from_millis(5));
    }
    // Give the command time to do some work. The tests must also pass if it has done none.
    std::thread::park_timeout(Duration::from_millis(300));
    Command::new("kill").args([signal, &id]).status().unwrap();
    let out = child.wait_with_output().unwrap();
    (out.status, text(&out.stdout) + &text(&out.stderr))
}

#[test]
#[cfg(target_os = "linux")]
fn an_interrupted_run_of_many_seeds_prints_a_summary() {
    let dir = tempfile::tempdir().unwrap();
    // With only `no-panic`, no violation can stop the run before the signal does.
    write(
        dir.path(),
        "quick.yaml",
        &quick("quick", "checkers: [no-panic]\n"),
    );
    let binary = binary();
    let many = [
        binary.to_str().unwrap(),
        "run",
        "quick.yaml",
        "--seeds",
        "0..100000",
        "--jobs",
        "1",
    ];
    // The child inherits an ignored SIGHUP, for example if the tests run under nohup.
    let receives_sighup = signals("self", "SigIgn") & 1 == 0;
    for signal in ["-INT", "-TERM", "-HUP"]
        .into_iter()
        .filter(|signal| *signal != "-HUP" || receives_sighup)
    {
        let (status, shown) = run_and_signal(dir.path(), &many, signal);
        assert_eq!(status.code(), Some(130), "{signal}: {shown}");
        assert!(
            shown.contains("of 100000 runs") && shown.contains("quick: "),
            "{signal}: {shown}"
        );
    }
    // Under nohup, SIGHUP must not stop the sweep.
    write(
        dir.path(),
        "few.yaml",
        &quick("few", "checkers: [no-panic]\n"),
    );
    let nohup = [
        "nohup",
        binary.to_str().unwrap(),
        "sweep",
        "few.yaml",
        "--count",
        "12",
        "--jobs",
        "1",
    ];
    let (status, shown) = run_and_signal(dir.path(), &nohup, "-HUP");
    assert!(status.success() && shown.contains("12 runs"), "{shown}");
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow; CI runs it"]
fn an_interrupted_shrink_writes_what_it_found() {
    let dir = tempfile::tempdir().unwrap();
    // Shrinking this failure takes several seconds, so the signal arrives first.
    squall(
        dir.path(),
        &[
            "run",
            &scenario("canary/minority-leader.yaml"),
            "--seed",
            "0",
            "--save",
        ],
    );
    let saved = "reports/latest/minority-leader/0";
    let binary = binary();
    let shrink = [
        binary.to_str().unwrap(),
        "shrink",
        saved,
        "--budget",
        "1000",
    ];
    let (status, shown) = run_and_signal(dir.path(), &shrink, "-INT");
    assert_eq!(status.code(), Some(130), "{shown}");
    // On a slow machine the signal can arrive during the first run. `budgets.rs` has no such race.
    if shown.contains("interrupted before there was a result") {
        assert!(!dir.path().join(saved).join("plan.min.yaml").exists());
        return;
    }
    assert!(
        shown.contains("interrupted: this is the smallest plan found so far"),
        "{shown}"
    );
    assert!(
        fs::read_to_string(dir.path().join(saved).join("plan.min.yaml"))
            .unwrap()
            .contains("world_seed")
    );
}

#[test]
#[cfg(target_os = "linux")]
fn an_interrupted_check_reports_unknown() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "queue.jsonl", &crate::check::hard_queue());
    let binary = binary();
    let check = [
        binary.to_str().unwrap(),
        "check",
        "queue.jsonl",
        "--model",
        "queue",
        "--explain",
        "full",
    ];
    let (status, shown) = run_and_signal(dir.path(), &check, "-INT");
    assert!(
        status.code() == Some(130) && shown.starts_with("UNKNOWN"),
        "{status} {shown}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn shards_cover_all_seeds_and_invalid_options_are_rejected() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "quick.yaml", &quick("quick", ""));
    let mut parts = BTreeSet::new();
    for part in ["1/3", "2/3", "3/3"] {
        expect_exit(
            &squall(
                dir.path(),
                &[
                    "sweep",
                    "quick.yaml",
                    "--seeds-from",
                    "2026-11-23",
                    "--count",
                    "7",
                    "--shard",
                    part,
                    "--reports",
                    part,
                ],
            ),
            0,
        );
        let some = runs(&dir.path().join(part).join("latest"));
        assert!(!some.is_empty() && some.len() <= 3);
        parts.extend(some);
    }
    assert_eq!(parts.len(), 7);
    write(dir.path(), "twin.yaml", &quick("quick", ""));
    fs::create_dir(dir.path().join("empty")).unwrap();
    let cases: [(&[&str], i32, &str); 9] = [
        (&["sweep", "empty"], 3, "nothing is selected"),
        (
            &["sweep", "quick.yaml", "--seeds", "0..4", "--shard", "auto"],
            2,
            "cannot detect the shard",
        ),
        (
            &["sweep", "quick.yaml", "twin.yaml"],
            2,
            "are both named `quick`",
        ),
        (
            &["sweep", "quick.yaml", "--shard", "3/2"],
            2,
            "`3/2` is not a shard such as 1/4",
        ),
        (
            &["sweep", "quick.yaml", "--recheck", "5"],
            2,
            "`5` is not a whole percentage",
        ),
        (
            &["sweep", "quick.yaml", "--memory-limit", "1MiB"],
            2,
            "at least 16MiB",
        ),
        (&["sweep", "quick.yaml", "--run-timeout", "soon"], 2, "soon"),
        (
            &["sweep", "quick.yaml", "--resume"],
            2,
            "remove those arguments",
        ),
        (&["sweep", "nowhere.yaml"], 2, "nowhere.yaml: No such file"),
    ];
    for (args, code, expect) in cases {
        let out = squall(dir.path(), args);
        expect_exit(&out, code);
        assert!(
            text(&out.stderr).contains(expect),
            "{args:?}: {}",
            text(&out.stderr)
        );
    }
    let idle = expect_exit(
        &squall(
            dir.path(),
            &["sweep", "quick.yaml", "--count", "1", "--shard", "2/2"],
        ),
        0,
    );
    assert!(
        idle.contains("shard 2 of 2 has nothing to do"),
        "the only seed belongs to shard 1: {idle}"
    );
    write(
        dir.path(),
        "quiet.yaml",
        &quick("quiet", "sometimes: [outcome-unknown]\n"),
    );
    let shown = expect_exit(
        &squall(
            dir.path(),
            &["sweep", "quiet.yaml", "--count", "20", "--strict"],
        ),
        4,
    );
    assert!(
        shown.contains("quiet: `outcome-unknown` was not tested"),
        "{shown}"
    );
    expect_exit(
        &squall(dir.path(), &["sweep", "quiet.yaml", "--count", "20"]),
        4,
    );
    let shown = expect_exit(
        &squall(
            dir.path(),
            &[
                "sweep",
                "quick.yaml",
                "--seeds",
                "3..10000",
                "--jobs",
                "1",
                "--budget",
                "300ms",
            ],
        ),
        0,
    );
    assert!(
        shown.contains("cut short: the time budget is spent"),
        "{shown}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn merged_shards_equal_an_unsharded_sweep() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "quick.yaml", &quick("quick", ""));
    write(dir.path(), "failing.yaml", &broken_store("failing", ""));
    write(
        dir.path(),
        "canary.yaml",
        &broken_store(
            "canary",
            "expect: { violation: tickets, within_seeds: 1 }\n",
        ),
    );
    let sweep = |more: &[&str]| {
        squall(
            dir.path(),
            &[
                &[
                    "sweep",
                    "quick.yaml",
                    "failing.yaml",
                    "canary.yaml",
                    "--count",
                    "6",
                    "--jobs=1",
                    "--json",
                ],
                more,
            ]
            .concat(),
        )
    };
    let json = |out: &std::process::Output, code: i32| -> serde_json::Value {
        serde_json::from_str(&expect_exit(out, code)).unwrap()
    };
    let whole = json(&sweep(&["--reports", "whole"]), 1);
    for part in ["1/3", "2/3", "3/3"] {
        // A shard may have no failure.
        let out = sweep(&["--shard", part, "--reports", &format!("parts/{part}")]);
        assert!(
            matches!(out.status.code(), Some(0 | 1)),
            "{}",
            text(&out.stderr)
        );
    }
    let merge = |given: &[&str]| {
        squall(
            dir.path(),
            &[&["merge", "--json", "--reports", "merged"], given].concat(),
        )
    };
    // Removes the fields that depend on the machine or on the sharding.
    let summary = |json: &serde_json::Value| {
        let mut json = json.clone();
        json["scenarios"]
            .as_array_mut()
            .unwrap()
            .iter_mut()
            .for_each(|s| s["cpu_s"] = 0.into());
        json["failures"]
            .as_array_mut()
            .unwrap()
            .iter_mut()
            .for_each(|f| {
                // Each shard investigates its first failure in full, and the others as repeats.
                let cause = &mut f["findings"][0]["cause"];
                *cause = cause["place"].take();
                assert_eq!(*cause, serde_json::json!(["needs at most an outage"]));
                ["cpu_s", "rss_mb", "made", "kept"]
                    .iter()
                    .for_each(|field| _ = f.as_object_mut().unwrap().remove(*field));
            });
        for bug in json["bugs"].as_array_mut().unwrap() {
            *bug = serde_json::json!([bug["id"], bug["runs"], bug["fingerprints"]]);
        }
        ["rechecked", "fingerprints"]
            .iter()
            .for_each(|field| _ = json.as_object_mut().unwrap().remove(*field));
        json
    };
    let merged = json(&merge(&["parts"]), 1);
    assert_eq!(summary(&merged), summary(&whole));
    // Order and duplicates do not matter, and an earlier merge is a valid input.
    let twice = json(
        &merge(&[
            "parts/3/3",
            "parts/1",
            "merged/latest",
            "parts/2/3",
            "parts/1",
        ]),
        1,
    );
    assert_eq!(
        (&twice["records_digest"], &twice["runs"]),
        (&whole["records_digest"], &whole["runs"])
    );
    // Failed runs are copied, and replay from their new location.
    let saved = merged["failures"][0]["kept"].as_str().unwrap();
    assert!(saved.starts_with("merged/runs/"), "{saved}");
    expect_exit(&squall(dir.path(), &["replay", saved]), 1);
    // A merged report includes the shrunk plan, and its links point to the run's new location.
    let page = fs::read_to_string(dir.path().join("merged/latest/report.html")).unwrap();
    let (_, link) = page.split_once("such as <a href=\"failing/").unwrap();
    let (example, _) = link.split_once('/').unwrap();
    let saved = format!("merged/latest/failing/{example}");
    expect_exit(&squall(dir.path(), &["shrink", &saved, "--budget", "3"]), 0);
    let again = json(
        &squall(
            dir.path(),
            &["merge", "merged/latest", "--json", "--reports", "again"],
        ),
        1,
    );
    let page = fs::read_to_string(dir.path().join("again/latest/report.html")).unwrap();
    let same = again["failures"]
        .as_array()
        .unwrap()
        .iter()
        .find(|failure| failure["seed"] == example)
        .unwrap();
    let saved = same["kept"].as_str().unwrap();
    assert!(
        page.contains("<dt>Shrunk plan") && page.contains("world_seed: "),
        "{page}"
    );
    let shrunk = page
        .split('"')
        .find(|link| link.ends_with("small/report.html"))
        .unwrap();
    assert!(
        fs::read_to_string(dir.path().join("again/latest").join(shrunk))
            .unwrap()
            .contains("Arrows are messages")
    );
    let run = fs::read_to_string(dir.path().join(saved).join("report.txt")).unwrap();
    assert!(
        run.contains(&format!("replay {saved}")) && !run.contains("merged/runs"),
        "{run}"
    );
    // A scenario name in an untrusted record cannot escape the output directory.
    fs::create_dir_all(dir.path().join("untrusted/outside/1")).unwrap();
    fs::create_dir_all(dir.path().join("untrusted/part")).unwrap();
    let latest = dir.path().join("parts/1/3/latest");
    fs::copy(
        latest.join("sweep.json"),
        dir.path().join("untrusted/part/sweep.json"),
    )
    .unwrap();
    let mut record = merged["failures"][0].clone();
    (record["scenario"], record["seed"], record["kept"]) =
        ("../outside".into(), "1".into(), "x/1".into());
    write(
        dir.path(),
        "untrusted/part/records.jsonl",
        &format!("{record}\n"),
    );
    merge(&["untrusted/part"]);
    assert!(
        !dir.path().join("merged/runs/outside").exists(),
        "the merge wrote outside its directory"
    );
    // A missing shard and an incomplete last line are both reported.
    let torn = dir.path().join("parts/1/3/latest/records.jsonl");
    let whole_text = fs::read_to_string(&torn).unwrap();
    fs::write(&torn, &whole_text[..whole_text.len() - 40]).unwrap();
    let summary = expect_exit(&squall(dir.path(), &["merge", "parts/1", "parts/2"]), 1);
    assert!(
        summary.contains("runs are missing: ") && summary.contains("no results from shard 3/3"),
        "{summary}"
    );
    write(dir.path(), "quick.yaml", &quick("quick", "sometimes: []\n"));
    json(&sweep(&["--reports", "other"]), 1);
    let out = merge(&["parts", "other"]);
    expect_exit(&out, 2);
    assert!(
        text(&out.stderr).contains("are not shards of one sweep: they ran different scenarios"),
        "{}",
        text(&out.stderr)
    );
}

/// Runs `squall` with space-separated arguments.
fn squall_line(dir: &Path, args: &str) -> std::process::Output {
    squall(dir, &args.split(' ').collect::<Vec<_>>())
}

fn json(dir: &Path, args: &str, code: i32) -> serde_json::Value {
    serde_json::from_str(&expect_exit(
        &squall_line(dir, &format!("{args} --json")),
        code,
    ))
    .unwrap()
}

fn junit_is_red(dir: &Path) -> bool {
    let junit = fs::read_to_string(dir.join("junit.xml")).unwrap();
    junit.contains("<failure") || junit.contains("<error")
}

#[test]
fn canaries_run_before_a_budget_can_stop_the_sweep() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    write(dir, "quick.yaml", &quick("quick", ""));
    write(
        dir,
        "z.yaml",
        &broken_store(
            "canary",
            "expect: { violation: tickets, within_seeds: 20 }\n",
        ),
    );
    let sweep = "sweep quick.yaml z.yaml --count 100000 --jobs 1 --junit junit.xml";
    // The first run starts whatever the budget is.
    let swept = json(dir, &format!("{sweep} --budget 1ms"), 4);
    assert_eq!(
        (&swept["scenarios"][0]["scenario"], &swept["runs"]),
        (&"canary".into(), &1.into())
    );
    // `quick` never ran, so it has not passed.
    assert!(junit_is_red(dir));
    json(dir, "merge reports/latest", 4);

    // The runs of a canary do not count as quiet.
    write(
        dir,
        "z.yaml",
        &quick(
            "canary",
            "expect: { violation: tickets, within_seeds: 3 }\n",
        ),
    );
    let swept = json(dir, &format!("{sweep} --until-quiet 1"), 1);
    assert!(
        swept["missed_canaries"][0] == "canary"
            && swept["cut_short"]
                .as_str()
                .unwrap()
                .starts_with("nothing new in 1 runs"),
        "{swept}"
    );
}

#[test]
fn an_error_replaces_an_earlier_green_junit_report() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    write(dir, "invalid.yaml", "format: 1\n");
    fs::create_dir(dir.join("empty")).unwrap();
    for (args, code) in [
        ("sweep invalid.yaml", 65),
        ("sweep nowhere.yaml", 2),
        ("sweep empty", 3),
        ("merge empty", 2),
    ] {
        write(dir, "junit.xml", "<testsuites/>");
        expect_exit(
            &squall_line(dir, &format!("{args} --junit junit.xml")),
            code,
        );
        assert!(junit_is_red(dir), "{args}");
    }
}

#[test]
fn resuming_keeps_the_budget_and_the_options() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    write(dir, "quick.yaml", &quick("quick", ""));
    assert_eq!(
        json(
            dir,
            "sweep quick.yaml --count 3 --jobs 1 --budget 1ms --recheck 0%",
            0
        )["runs"],
        1
    );
    // A killed sweep has not recorded why it ended. Its records still show how much of the budget
    // it used.
    let state = dir.join("reports/latest/sweep.json");
    let mut stored: serde_json::Value =
        serde_json::from_str(&fs::read_to_string(&state).unwrap()).unwrap();
    stored.as_object_mut().unwrap().remove("ended").unwrap();
    fs::write(&state, stored.to_string()).unwrap();
    // These also save the state at the same time.
    for resumed in in_parallel(0..6, |_| json(dir, "sweep --resume", 0)) {
        assert_eq!(
            (&resumed["runs"], &resumed["cut_short"]),
            (&1.into(), &"the time budget is spent".into())
        );
    }
    let extended = json(dir, "sweep --resume --budget 1h", 0);
    assert_eq!(
        (
            &extended["runs"],
            &extended["rechecked"],
            extended["cut_short"].is_null()
        ),
        (&3.into(), &0.into(), true)
    );
}

#[test]
fn a_lost_shard_stays_lost_however_often_it_is_merged() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    write(dir, "quick.yaml", &quick("quick", ""));
    let shard = |i: u32| {
        json(
            dir,
            &format!(
                "sweep quick.yaml --count 9 --jobs 1 --budget 1ms --shard \
                 {i}/2 --reports parts/{i}"
            ),
            0,
        )
    };
    shard(1);
    for input in ["parts", "parts", "parts/merged/latest"] {
        let merged = json(
            dir,
            &format!("merge {input} --reports parts/merged --junit junit.xml"),
            4,
        );
        assert!(
            merged["cut_short"]
                .as_str()
                .unwrap()
                .contains("no results from shard 2/2")
                && junit_is_red(dir),
            "{merged}"
        );
    }
    shard(2);
    json(dir, "merge parts --reports whole", 0);
    json(dir, "merge whole", 0);
    // Stopping on the budget does not excuse records that were lost afterwards.
    write(dir, "parts/2/latest/records.jsonl", "");
    json(dir, "merge parts/1 parts/2", 4);
}

#[test]
fn different_builds_of_one_commit_are_not_merged() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    write(dir, "quick.yaml", &quick("quick", ""));
    for i in 1..=2 {
        json(
            dir,
            &format!("sweep quick.yaml --count 2 --shard {i}/2 --reports parts/{i}"),
            0,
        );
    }
    // A custom harness records the commit that is checked out, and the hash of its binary.
    let set = |i: u32, commit: &str, build: &str| {
        let path = dir.join(format!("parts/{i}/latest/sweep.json"));
        let mut stored: serde_json::Value =
            serde_json::from_str(&fs::read_to_string(&path).unwrap()).unwrap();
        (stored["commit"], stored["source_sha256"]) = (commit.into(), build.into());
        fs::write(path, stored.to_string()).unwrap();
    };
    set(1, "c1", "clean");
    set(2, "c1", "edited");
    let rejected = squall_line(dir, "merge parts");
    expect_exit(&rejected, 2);
    assert!(
        text(&rejected.stderr).contains("different builds of one commit"),
        "{}",
        text(&rejected.stderr)
    );
    json(dir, "merge parts --trust-commit", 0);
    set(2, "c2", "edited");
    expect_exit(&squall_line(dir, "merge parts --trust-commit"), 2);
}

#[test]
fn directories_are_searched_for_every_spelling_of_the_extension() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    for (file, name) in [
        ("a.yml", "a"),
        ("B.YAML", "b"),
        ("c.Yml", "c"),
        ("d.txt", "d"),
    ] {
        write(dir, file, &quick(name, ""));
    }
    std::os::unix::fs::symlink(".", dir.join("loop")).unwrap();
    assert_eq!(
        expect_exit(&squall_line(dir, "sweep . --count 5 --dry-run"), 0),
        "b\t5\t./B.YAML\na\t5\t./a.yml\nc\t5\t./c.Yml\nd\t5\t./d.txt\n"
    );
    assert!(expect_exit(&squall_line(dir, "lint ."), 0).contains("4 files"));
    assert!(!dir.join("reports").exists());
    assert!(
        Command::new("gzip")
            .arg(dir.join("a.yml"))
            .status()
            .unwrap()
            .success()
    );
    assert!(expect_exit(&squall_line(dir, "sweep . --dry-run"), 0).contains("a\t20\t./a.yml.gz"));
    // Child processes cannot read the sweep's standard input, so it is saved first.
    let mut piped = crate::support::command(binary());
    piped
        .args(["sweep", "-", "--count", "1"])
        .stdin(fs::File::open(dir.join("d.txt")).unwrap())
        .current_dir(dir);
    expect_exit(&piped.output().unwrap(), 0);
    assert_eq!(records(&dir.join("reports/latest"))[0]["scenario"], "d");
}

#[test]
fn sensitivity_keeps_scenarios_that_share_a_file_name() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    let classic = fs::read_to_string(scenario("classics/a-leader-that-never-left.yaml")).unwrap();
    for name in ["one", "two"] {
        fs::create_dir(dir.join(name)).unwrap();
        let renamed: Vec<String> = classic
            .lines()
            .map(|line| {
                if line.starts_with("name:") {
                    format!("name: {name}")
                } else {
                    line.into()
                }
            })
            .collect();
        write(dir, &format!("{name}/same.yaml"), &renamed.join("\n"));
    }
    let listed = expect_exit(
        &squall_line(dir, "sweep one two --sensitivity --dry-run"),
        0,
    );
    assert_eq!(
        listed.lines().map(|line| &line[..3]).collect::<Vec<_>>(),
        ["one", "two"],
        "{listed}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn nightly_findings_are_new_ongoing_resolved_or_regressed() {
    let dir = tempfile::tempdir().unwrap();
    let bad = broken_store("store", "");
    let night = |text: &str, commit: &str, expect: i32| {
        write(dir.path(), "store.yaml", text);
        squall(
            dir.path(),
            &[
                "sweep",
                "store.yaml",
                "--count",
                "4",
                "--seeds-from",
                commit,
            ],
        );
        expect_exit(
            &squall(
                dir.path(),
                &["night", "add", "--commit", commit, "--issues", "issues"],
            ),
            expect,
        )
    };
    let good = quick("store", "");
    assert!(night(&good, "one", 0).contains("no findings so far"));
    let table = night(&bad, "two", 1);
    assert!(
        table.contains("new") && table.contains("issues/store-no-order-"),
        "{table}"
    );
    let issue = fs::read_to_string(dir.path().join(table.lines().last().unwrap())).unwrap();
    assert!(
        issue.contains("in 4 of 4 runs at commit two")
            && issue.contains("run store.yaml --seed ")
            && issue.contains("world_seed"),
        "{issue}"
    );
    assert!(night(&bad, "three", 1).contains("ongoing"));
    // A crash while appending leaves a torn line, which later nights must survive.
    let history = fs::read_to_string(dir.path().join("nights.jsonl")).unwrap();
    write(
        dir.path(),
        "nights.jsonl",
        &format!("{history}{}", &history[..40]),
    );
    // Every earlier run failed, so four passing runs are enough to resolve the finding.
    assert!(night(&good, "four", 0).contains("resolved"));
    assert!(night(&bad, "five", 1).contains("regressed"));
    // A known finding does not fail the command, and the same sweep is added only once.
    let finding = table
        .lines()
        .find(|line| line.contains("tickets/"))
        .unwrap()
        .split_whitespace()
        .next()
        .unwrap();
    let mark_known = [
        "night",
        "mark-known",
        finding,
        "--link",
        "https://example.org/7",
        "--until",
    ];
    assert!(
        text(&squall(dir.path(), &[&mark_known[..], &["soon"]].concat()).stderr)
            .contains("is not a date such as")
    );
    expect_exit(
        &squall(dir.path(), &[&mark_known[..], &["2999-01-01"]].concat()),
        0,
    );
    let again = squall(dir.path(), &["night", "add", "--commit", "five"]);
    assert!(
        expect_exit(&again, 0).contains("https://example.org/7")
            && text(&again.stderr).contains("already")
    );
    let page = expect_exit(
        &squall(
            dir.path(),
            &["night", "page", "nights.jsonl", "nights.jsonl"],
        ),
        0,
    );
    let page = fs::read_to_string(dir.path().join(page.trim())).unwrap();
    assert!(
        page.contains("Nightly runs: 5. Findings: 1, of which 1 occurred")
            && page.contains("regressed"),
        "{page}"
    );
}

#[test]
#[cfg(unix)]
fn bisect_finds_the_first_failing_commit() {
    use std::os::unix::fs::PermissionsExt as _;
    let dir = tempfile::tempdir().unwrap();
    let git = |args: &[&str]| {
        let identity = ["-c", "user.name=x", "-c", "user.email=x@example.org"];
        let out = Command::new("git")
            .args([&identity, args].concat())
            .current_dir(dir.path())
            .output()
            .unwrap();
        assert!(out.status.success(), "{args:?}: {}", text(&out.stderr));
        text(&out.stdout)
    };
    git(&["init", "-q"]);
    // The service passes at first, fails to build in one commit, and later violates the plan. Its
    // program is a script that exits with 0 in good commits, and otherwise runs `squall`.
    for (nth, store) in ["good", "good", "broken build", "good", "bad", "bad", "bad"]
        .into_iter()
        .enumerate()
    {
        let pass_marker = if store == "bad" { "" } else { "--bug nothing" };
        let program = format!(
            "#!/bin/sh\n# {nth}\n[ -z '{pass_marker}' ] || exit 0\nexec {} \"$@\"\n",
            binary().display()
        );
        write(dir.path(), "program", &program);
        fs::set_permissions(
            dir.path().join("program"),
            fs::Permissions::from_mode(0o755),
        )
        .unwrap();
        write(
            dir.path(),
            "build",
            if store == "broken build" {
                "exit 1"
            } else {
                "exit 0"
            },
        );
        git(&["add", "."]);
        git(&["commit", "-qm", &format!("{nth}: {store}")]);
    }
    write(
        dir.path(),
        "store.yaml",
        &broken_store("store", "expect: { violation: tickets, within_seeds: 1 }\n"),
    );
    write(
        dir.path(),
        "plan.yaml",
        &expect_exit(
            &squall(dir.path(), &["plan", "store.yaml", "--seed", "0"]),
            0,
        ),
    );
    let find = |good: &str| {
        let range = [
            "bisect",
            "plan.yaml",
            "--good",
            good,
            "--build",
            "sh build",
            "--squall",
            "program",
        ];
        squall(dir.path(), &range)
    };
    assert!(
        expect_exit(&find("HEAD~6"), 0).contains(" 4: bad"),
        "{}",
        text(&find("HEAD~6").stderr)
    );
    assert!(text(&find("nowhere").stderr).contains("`nowhere` is not a commit"));
    assert!(text(&find("HEAD").stderr).contains("are the same commit"));
    let between = |good: &str, bad: &str| {
        squall(
            dir.path(),
            &[
                "bisect",
                "plan.yaml",
                "--good",
                good,
                "--bad",
                bad,
                "--build",
                "sh build",
                "--squall",
                "program",
            ],
        )
    };
    // Both revisions are relative to the user's HEAD, not to that of the worktree.
    assert!(expect_exit(&between("HEAD~3", "HEAD~2"), 0).contains(" 4: bad"));
    for (good, bad, expected) in [
        ("HEAD~6", "HEAD~3", "--bad HEAD~3: the plan passes there"),
        (
            "HEAD~2",
            "HEAD",
            "--good HEAD~2: the plan already fails there",
        ),
        ("HEAD~6", "HEAD~4", "--bad HEAD~4: the build failed"),
        ("HEAD", "HEAD~1", "swap them"),
    ] {
        let output = between(good, bad);
        assert!(
            expect_exit(&output, 2).is_empty() && text(&output.stderr).contains(expected),
            "{}",
            text(&output.stderr)
        );
    }
    assert_eq!(
        git(&["worktree", "list"]).lines().count(),
        1,
        "bisect must remove its worktree"
    );
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_saved_regressions_run_first_in_every_sweep() {
    let dir = tempfile::tempdir().unwrap();
    write(
        dir.path(),
        "store.yaml",
        &broken_store(
            "00-broken-store",
            "expect: { violation: tickets, within_seeds: 1 }\n",
        ),
    );
    expect_exit(&squall(dir.path(), &["run", "store.yaml", "--save"]), 0);
    let failing = "reports/latest/00-broken-store/0";
    let shown = expect_exit(
        &squall(dir.path(), &["shrink", failing, "--budget", "20"]),
        0,
    );
    assert!(
        shown.contains("tickets/") && shown.contains("other timing seeds fail too"),
        "{shown}"
    );
    let shrunk = fs::read_to_string(dir.path().join(failing).join("plan.min.yaml")).unwrap();
    assert!(
        shrunk.starts_with("# Shrunk from `00-broken-store`, seed 0: the violation is tickets/"),
        "{shrunk}"
    );
    assert!(shrunk.lines().count() < 60, "{shrunk}");
    let out = squall(dir.path(), &["replay", &format!("{failing}/plan.min.yaml")]);
    assert!(
        expect_exit(&out, 1).starts_with("INVALID"),
        "the shrunk plan must fail too"
    );
    expect_exit(
        &squall(dir.path(), &["keep", failing, "--name", "two-primaries"]),
        0,
    );
    let saved =
        fs::read_to_string(dir.path().join("scenarios/regressions/two-primaries.yaml")).unwrap();
    assert!(
        saved.contains("# Saved from `00-broken-store`, seed 0"),
        "{saved}"
    );
    assert!(
        text(&squall(dir.path(), &["keep", failing, "--name", "two-primaries"]).stderr)
            .contains("exists: choose another --name")
    );
    // The regression has no planted bug, so its violation fails the sweep.
    write(dir.path(), "quick.yaml", &quick("quick", ""));
    let shown = expect_exit(
        &squall(
            dir.path(),
            &["sweep", "quick.yaml", "--count", "2", "--jobs", "1"],
        ),
        1,
    );
    let first = &records(&dir.path().join("reports/latest"))[0];
    assert_eq!(
        (first["scenario"].as_str(), first["verdict"].as_str()),
        (Some("two-primaries"), Some("invalid")),
        "{shown}"
    );
    expect_exit(
        &squall(
            dir.path(),
            &["sweep", "quick.yaml", "--count", "2", "--no-regressions"],
        ),
        0,
    );
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_the_bug_of_the_readme_is_shrunk_to_two_clients_within_the_budget() {
    let dir = tempfile::tempdir().unwrap();
    expect_exit(
        &squall(
            dir.path(),
            &[
                "run",
                &scenario("tutorial/06-a-bug.yaml"),
                "--seed",
                "17",
                "--save",
            ],
        ),
        0,
    );
    let failing = "reports/latest/06-a-bug/17";
    let shown = expect_exit(&squall(dir.path(), &["shrink", failing]), 0);
    assert!(!shown.contains("the budget is spent"), "{shown}");
    let shrunk = fs::read_to_string(dir.path().join(failing).join("plan.min.yaml")).unwrap();
    assert!(
        shrunk.contains("clients: 1,")
            || shrunk.contains("clients: 1\n")
            || shrunk.contains("clients: 2"),
        "{shrunk}"
    );
    assert_eq!(shrunk.matches("partition:").count(), 1, "{shrunk}");
}

#[test]
fn a_canary_gets_all_its_seeds_and_is_undecided_without_them() {
    let dir = tempfile::tempdir().unwrap();
    write(
        dir.path(),
        "mute.yaml",
        &quick("mute", "expect: { violation: no-panic, within_seeds: 3 }\n"),
    );
    let shown = expect_exit(
        &squall(dir.path(), &["sweep", "mute.yaml", "--count", "1"]),
        1,
    );
    assert!(
        shown.contains("mute: canary not caught: `no-panic`"),
        "{shown}"
    );
    // All seeds of a canary belong to one shard.
    assert!(
        expect_exit(
            &squall(dir.path(), &["sweep", "mute.yaml", "--shard", "2/2"]),
            0
        )
        .contains("nothing to do")
    );
    write(
        dir.path(),
        "long.yaml",
        &quick(
            "long",
            "expect: { violation: no-panic, within_seeds: 10000 }\n",
        ),
    );
    let shown = expect_exit(
        &squall(
            dir.path(),
            &["sweep", "long.yaml", "--jobs", "1", "--budget", "1s"],
        ),
        4,
    );
    assert!(shown.contains("of its 10000 seeds ran"), "{shown}");
}

#[test]
fn ambiguous_or_impossible_input_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    // Two plans with the same name but different expectations.
    for (file, seed, extra) in [
        ("a.yaml", 0, "expect: { violation: tickets }\n"),
        ("b.yaml", 1, ""),
    ] {
        write(dir.path(), "source.yaml", &quick("same", extra));
        let plan = expect_exit(
            &squall(
                dir.path(),
                &["plan", "source.yaml", "--seed", &seed.to_string()],
            ),
            0,
        );
        write(dir.path(), file, &plan);
    }
    let out = squall(dir.path(), &["sweep", "a.yaml", "b.yaml"]);
    expect_exit(&out, 2);
    assert!(
        text(&out.stderr).contains("are both named `same`"),
        "{}",
        text(&out.stderr)
    );
    write(
        dir.path(),
        "unsupported.yaml",
        &quick("unsupported", "").replace("tickets: { clients: 2, think: 50ms }", "kv: {}"),
    );
    expect_exit(&squall(dir.path(), &["sweep", "unsupported.yaml"]), 65);
    // A scenario with a fixed `world_seed` is not a plan, so it still runs under each seed.
    write(dir.path(), "fixed.yaml", &quick("fixed", "world_seed: 5\n"));
    expect_exit(
        &squall(dir.path(), &["sweep", "fixed.yaml", "--count", "3"]),
        0,
    );
    let seeds: Vec<String> = records(&dir.path().join("reports/latest"))
        .iter()
        .map(|r| r["seed"].to_string())
        .collect();
    assert_eq!(seeds.iter().collect::<BTreeSet<_>>().len(), 3, "{seeds:?}");
    expect_exit(&squall(dir.path(), &["shrink", "a.yaml"]), 2);
    expect_exit(
        &squall(
            dir.path(),
            &["run", "source.yaml", "--seeds", "0..2", "--save"],
        ),
        2,
    );
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_regression_with_a_planted_bug_becomes_a_canary() {
    let dir = tempfile::tempdir().unwrap();
    let source = "format: 1\nname: planted\ncluster: { nodes: 3 }\n\
         workloads: [ register: { clients: 5, keys: 1, think: 10ms } ]\nduration: 3s\n\
         faults: [ { at: 1s, partition: { isolate: leader, for: 2s } } ]\n";
    write(dir.path(), "planted.yaml", source);
    expect_exit(
        &squall(
            dir.path(),
            &[
                "run",
                "planted.yaml",
                "--bug",
                "stale-read",
                "--seeds",
                "0..60",
                "--jobs",
                "1",
            ],
        ),
        1,
    );
    let failed = fs::read_dir(dir.path().join("reports/latest/planted"))
        .unwrap()
        .next()
        .unwrap()
        .unwrap()
        .path();
    expect_exit(
        &squall(
            dir.path(),
            &["keep", failed.to_str().unwrap(), "--name", "stale"],
        ),
        0,
    );
    let shown = expect_exit(&squall(dir.path(), &["sweep", "scenarios/regressions"]), 0);
    assert!(
        shown.contains("stale: canary caught by `linearizable`"),
        "{shown}"
    );
    // A valid run cannot be saved as a regression.
    write(dir.path(), "quick.yaml", &quick("quick", ""));
    expect_exit(&squall(dir.path(), &["run", "quick.yaml", "--save"]), 0);
    expect_exit(&squall(dir.path(), &["keep", "reports/latest/quick/0"]), 2);
}
