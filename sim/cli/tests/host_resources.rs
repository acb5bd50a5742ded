//! Tests of the real memory that binaries use, of the warnings about a limited host, and of hosts
//! other than Linux.

mod other_platforms;

use crate::support::{binary, expect_exit, squall, text};
use serde_json::Value;
use std::{fs, process::Command};
use tempfile::TempDir;

/// Returns a project with two nodes. Each fills 40 MiB, shares that with three forks, and then
/// repeats the C statement `idle`.
fn project(idle: &str, duration: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let source = format!(
        "#include <string.h>\n#include <unistd.h>\nchar data[40 << 20];\nint main(void) {{\
         memset(data, 1, sizeof data); fork(); fork(); write(1, \"up\\n\", 3); for (;;) {idle}; }}"
    );
    let system = "format: 1\nname: large\nbinary: ./a.out\nready: up\nprotocol: http\n\
        http: { register: { read: 'GET /{key}', write: 'PUT /{key}' } }\n";
    let scenario = format!(
        "format: 1\nname: s\ncluster: {{ nodes: 2 }}\nduration: {duration}\n\
         workloads: [{{ register: {{ clients: 1, think: 200ms }} }}]\n"
    );
    for (name, text) in [
        ("a.c", &*source),
        ("system.yaml", system),
        ("s.yaml", &scenario),
    ] {
        fs::write(dir.path().join(name), text).unwrap();
    }
    let compiled = Command::new("cc").arg("a.c").current_dir(&dir).output();
    expect_exit(&compiled.unwrap(), 0);
    dir
}

#[test]
fn cost_counts_every_node_and_shared_memory_once() {
    let dir = project("pause()", "1s");
    let output = squall(
        dir.path(),
        &["run", "s.yaml", "--system=system.yaml", "--json"],
    );
    let record: Value = serde_json::from_slice(&output.stdout).unwrap();
    let memory = record["rss_mb"].as_f64().unwrap();
    assert!((85.0..300.0).contains(&memory), "{memory}");
}

#[test]
fn memory_limit_includes_the_nodes() {
    let dir = project("usleep(1000)", "600s");
    let line = "sweep s.yaml --system system.yaml --count 1 --jobs 1 --memory-limit 80MiB";
    let report = expect_exit(&squall(dir.path(), &Vec::from_iter(line.split(' '))), 70);
    assert!(report.contains("more than 80 MiB"), "{report}");
}

#[test]
fn run_names_the_warnings_of_doctor_on_one_line() {
    let dir = project("pause()", "1s");
    let limited = |line: &str| {
        let mut shell = crate::support::command("/bin/sh");
        shell.args(["-c", &format!("ulimit -t 999 && exec \"$0\" {line}")]);
        shell.arg(binary()).current_dir(&dir).output().unwrap()
    };
    let report: Value = serde_json::from_slice(&limited("doctor --json").stdout).unwrap();
    let warnings = text(&limited("run s.yaml --system system.yaml").stderr);
    assert!(
        report.to_string().contains("999 s, `ulimit -t`"),
        "{report}"
    );
    let requirements = report["requirements"].as_array().unwrap().iter();
    let failed = requirements.filter(|it| it["problem"].is_string());
    let names = Vec::from_iter(failed.filter_map(|it| it["name"].as_str())).join(", ");
    let start = format!("warning: this computer limits the simulation ({names}): see `");
    let lines = Vec::from_iter(warnings.lines().filter(|it| it.contains("this computer")));
    assert!(
        matches!(lines[..], [line] if line.starts_with(&start) && line.ends_with(" doctor`")),
        "{warnings}"
    );
}
