//! Tests the `ledger` example through its command line.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
};

fn ledger() -> PathBuf {
    example("ledger")
}

/// Returns the path of an example of this package, which `cargo test` builds.
pub fn example(name: &str) -> PathBuf {
    let test = std::env::current_exe().unwrap();
    let mut dirs = test.ancestors();
    let profile = dirs.find(|dir| dir.join(".cargo-lock").exists()).unwrap();
    profile.join("examples").join(name)
}

pub fn run(dir: &Path, args: &[&str]) -> Output {
    Command::new(ledger())
        .args(args)
        .current_dir(dir)
        .output()
        .unwrap()
}

pub fn output_text(output: &Output) -> String {
    format!(
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    )
}

/// Creates a temporary directory that contains `files`, given as (name, content) pairs.
fn project(files: &[(&str, &str)]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in files {
        fs::write(dir.path().join(name), text).unwrap();
    }
    dir
}

const FAULTS: &str = "format: 1
name: faults
cluster: { nodes: 3 }
duration: 20s
workloads:
  - mixed: { clients: 3, think: 50ms }
faults:
  - { at: 5s, kill: { target: n1, power_loss: true, restart_after: 1s } }
  - { at: 10s, partition: { isolate: leader, links: all, for: 2s } }
  - { at: 14s, pause: { target: leader, for: 1s } }
sometimes: [read-nothing]
allow_untested: [no-peer-messages]
";

#[test]
fn a_correct_service_is_valid_and_deterministic() {
    let dir = project(&[("faults.yaml", FAULTS)]);
    assert_eq!(
        run(dir.path(), &["lint", "faults.yaml"]).status.code(),
        Some(0)
    );
    let sweep = run(
        dir.path(),
        &[
            "sweep",
            "faults.yaml",
            "--count",
            "6",
            "--recheck",
            "100%",
            "--reports",
            "reports",
        ],
    );
    let text = output_text(&sweep);
    assert_eq!(sweep.status.code(), Some(0), "{text}");
    assert!(text.contains("6 passed, 0 failed"), "{text}");
    let one = output_text(&run(
        dir.path(),
        &["run", "faults.yaml", "--seed", "1", "--reports", "reports"],
    ));
    for line in ["linearizable", "liveness", "crashes"] {
        assert!(one.contains(line), "{line}: {one}");
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_planted_bug_is_found_by_the_model_and_shrunk_to_a_script() {
    let dir = project(&[("faults.yaml", FAULTS)]);
    let found = run(
        dir.path(),
        &[
            "run",
            "faults.yaml",
            "--bug",
            "no-sync",
            "--seed",
            "3",
            "--reports",
            "reports",
        ],
    );
    let text = output_text(&found);
    assert_eq!(found.status.code(), Some(1), "{text}");
    assert!(
        text.contains("linearizable") && text.contains("INVALID"),
        "{text}"
    );
    let plan = run(
        dir.path(),
        &["plan", "faults.yaml", "--bug", "no-sync", "--seed", "3"],
    );
    fs::write(dir.path().join("plan.yaml"), &plan.stdout).unwrap();
    let shrunk = run(dir.path(), &["shrink", "plan.yaml", "--out", "small.yaml"]);
    assert_eq!(shrunk.status.code(), Some(0), "{}", output_text(&shrunk));
    let small = fs::read_to_string(dir.path().join("small.yaml")).unwrap();
    assert!(
        small.contains("script:") && small.contains("op:") && small.contains("power_loss: true"),
        "{small}"
    );
    assert!(
        !small.contains("partition") && !small.contains("pause:"),
        "{small}"
    );
    assert!(small.matches("op:").count() <= 2, "{small}");
    let again = run(dir.path(), &["replay", "small.yaml"]);
    assert_eq!(again.status.code(), Some(1), "{}", output_text(&again));
    assert!(output_text(&again).contains("File operations undone by a power loss"));
    let files = output_text(&run(dir.path(), &["replay", "small.yaml", "--files", "f"]));
    assert!(files.contains("the time of the violation"), "{files}");
    assert!(dir.path().join("f/n1").is_dir());
}

#[test]
fn named_places_are_listed_and_can_be_targeted() {
    let dir = project(&[(
        "strike.yaml",
        "format: 1\nname: strike\ncluster: { nodes: 3 }\nduration: 10s\nworkloads: [ { mixed: { clients: 2 } } ]
faults:\n  - { at: 2s, failpoint: { point: before-ack, target: n1, action: kill, for: 3s, restart_after: 500ms } }
sometimes: [failpoint-hit]\n",
    )]);
    let list = |what: &str| output_text(&run(dir.path(), &["list", what]));
    assert!(list("bugs").contains("no-sync"), "{}", list("bugs"));
    assert!(
        list("failpoints").contains("before-ack"),
        "{}",
        list("failpoints")
    );
    assert!(
        list("events").contains("read-nothing"),
        "{}",
        list("events")
    );
    assert!(list("workloads").contains("mixed"), "{}", list("workloads"));
    let struck = run(
        dir.path(),
        &["run", "strike.yaml", "--seed", "3", "--reports", "reports"],
    );
    assert_eq!(struck.status.code(), Some(0), "{}", output_text(&struck));
    let wrong = run(dir.path(), &["lint", "wrong.yaml"]);
    assert_ne!(
        wrong.status.code(),
        Some(0),
        "a missing file must be an error"
    );
    fs::write(
        dir.path().join("wrong.yaml"),
        "format: 1\nname: wrong\nduration: 5s\nbugs: [no-such]\nworkloads:\n  - script: { ops: [ { at: 1s, op: { get: { kee: a } } } ] }\n",
    )
    .unwrap();
    let text = output_text(&run(dir.path(), &["lint", "wrong.yaml"]));
    assert!(text.contains("no-such") && text.contains("kee"), "{text}");
}

/// Starts a real TCP server for the `ledger` protocol, and returns its address. If `forgets` is
/// true, the server loses all data at every tenth write.
fn server(forgets: bool) -> std::net::SocketAddr {
    use std::io::{BufRead, BufReader, Write};
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let addr = listener.local_addr().unwrap();
    let values = std::sync::Arc::new(std::sync::Mutex::new((
        0,
        std::collections::BTreeMap::new(),
    )));
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let (mut stream, values) = (stream.unwrap(), values.clone());
            std::thread::spawn(move || {
                for line in BufReader::new(stream.try_clone().unwrap()).lines() {
                    let Ok(line) = line else { return };
                    let (writes, values) = &mut *values.lock().expect("the mutex is not poisoned");
                    let response = match line.split(' ').collect::<Vec<_>>()[..] {
                        ["put", key, value] => {
                            values.insert(key.to_string(), value.to_string());
                            *writes += 1;
                            if forgets && *writes % 10 == 0 {
                                values.clear();
                            }
                            "ok\n".to_string()
                        }
                        ["get", key] => {
                            format!("= {}\n", values.get(key).cloned().unwrap_or_default())
                        }
                        _ => "refused\n".to_string(),
                    };
                    if stream.write_all(response.as_bytes()).is_err() {
                        return;
                    }
                }
            });
        }
    });
    addr
}

#[test]
fn the_same_clients_record_a_real_cluster() {
    let scenario = "format: 1\nname: real\ncluster: { nodes: 1 }\nduration: 2s\nworkloads:\n  - mixed: { clients: 3, think: 10ms }\n";
    for (forgets, code) in [(false, 0), (true, 1)] {
        let dir = project(&[("real.yaml", scenario)]);
        let endpoint = server(forgets).to_string();
        let recorded = run(
            dir.path(),
            &[
                "record",
                "real.yaml",
                "--endpoints",
                &endpoint,
                "--history",
                "history.jsonl",
            ],
        );
        assert_eq!(
            recorded.status.code(),
            Some(code),
            "{}",
            output_text(&recorded)
        );
        assert!(
            output_text(&recorded).contains("linearizable"),
            "{}",
            output_text(&recorded)
        );
        let again = run(dir.path(), &["check", "history.jsonl"]);
        assert_eq!(again.status.code(), Some(code), "{}", output_text(&again));
        assert!(
            !output_text(&again).contains("liveness"),
            "a recording has no node observations: {}",
            output_text(&again)
        );
    }
}

#[test]
fn an_unreachable_cluster_gets_no_verdict() {
    let scenario = "format: 1\nname: real\ncluster: { nodes: 1 }\nduration: 1s\nworkloads:\n  - mixed: { clients: 1, think: 50ms }\n";
    let dir = project(&[("real.yaml", scenario)]);
    // The listener is dropped at once, so nothing listens on this port.
    let unused_addr = std::net::TcpListener::bind("127.0.0.1:0")
        .and_then(|it| it.local_addr())
        .unwrap();
    let recorded = run(
        dir.path(),
        &[
            "record",
            "real.yaml",
            "--endpoints",
            &unused_addr.to_string(),
        ],
    );
    let text = output_text(&recorded);
    assert_eq!(recorded.status.code(), Some(4), "{text}");
    assert!(
        text.contains("nothing to check")
            && text.contains(&unused_addr.to_string())
            && !text.contains("valid"),
        "{text}"
    );
}
