//! Tests how a binary's traffic is delivered, traced and captured.

use crate::support::{expect_exit, squall};
use std::{fs, process::Command};
use tempfile::TempDir;

/// Returns a directory with the server, and a scenario with these values and faults.
fn prepare(value_size: &str, faults: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let write = |name, text: &str| fs::write(dir.path().join(name), text).unwrap();
    write("server.c", include_str!("traffic/one_read.c"));
    let compiled = Command::new("cc")
        .arg("server.c")
        .current_dir(&dir)
        .status();
    assert!(compiled.unwrap().success());
    let system = "format: 1\nname: one-read\nbinary: ./a.out\nports: { client: 80 }\n\
        protocol: http\nhttp: { register: { read: 'GET /{key}', write: 'PUT /{key}' } }\n";
    write("system.yaml", system);
    let scenario = format!(
        "format: 1\nname: s\ncluster: {{ nodes: 1 }}\nduration: 3s\nfaults: [{faults}]\n\
         workloads: [register: {{ clients: 2, keys: 1, value_size: {value_size} }}]\n"
    );
    write("s.yaml", &scenario);
    dir
}

fn run(dir: &TempDir, line: &str, code: i32) -> String {
    let args = line.split(' ').chain(["--system", "system.yaml"]);
    expect_exit(&squall(dir.path(), &Vec::from_iter(args)), code)
}

#[test]
fn server_that_reads_once_truncates_large_values() {
    let report = run(&prepare("8KiB", ""), "run s.yaml", 1);
    assert!(report.contains("unknown-value"), "{report}");
}

#[test]
fn traces_and_captures_show_datagrams_and_corruption() {
    let fault = "{ at: 500ms, corrupt: { target: n1, rate: 20%, links: all, for: 2s } }";
    let dir = prepare("100B", fault);
    run(&dir, "run s.yaml --save", 0);
    let trace = run(&dir, "replay reports/latest/s/0 --trace 0s..3s", 0);
    assert!(trace.contains("80 > 80 \"note\"\n"), "{trace}");
    run(&dir, "replay reports/latest/s/0 --packets capture", 0);
    let capture = fs::read(dir.path().join("capture")).unwrap();
    let capture = String::from_utf8_lossy(&capture);
    for text in [
        "gossip",
        "lost: port closed",
        "lost: corrupted",
        "corrupted: bad checksum",
    ] {
        assert!(trace.contains(text), "no `{text}` in {trace}");
        assert!(capture.contains(text), "no `{text}` in the capture");
    }
}
