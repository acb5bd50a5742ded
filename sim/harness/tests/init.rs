//! Tests the `init` command and its project template, using the `ledger` example's binary. A
//! separate documentation test runs the commands in docs/library/in-process.md.

use crate::ledger::{output_text, run};
use std::{fs, path::Path};

fn checkout() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .expect("this crate is in sim/harness")
}

fn new_project() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let output = run(
        dir.path(),
        &["init", ".", "--path", checkout().to_str().unwrap()],
    );
    assert!(output.status.success(), "{}", output_text(&output));
    dir
}

#[test]
fn the_generated_scenarios_pass_and_the_canary_is_caught() {
    let project = new_project();
    let output = run(project.path(), &["sweep", "scenarios", "--count", "3"]);
    assert!(
        output.status.success() && output_text(&output).contains("1 of 1 canaries caught"),
        "{}",
        output_text(&output)
    );
}

#[test]
fn a_script_of_custom_operations_runs() {
    let dir = tempfile::tempdir().unwrap();
    let ops = "[ { at: 1s, op: { put: { key: k1, value: 7 } } }, { client: 2, at: 2s, op: { get: { key: k1 } } } ]";
    let scenario = format!(
        "format: 1\nname: script\ncluster: {{ nodes: 3 }}\nduration: 4s\nworkloads:\n  - script: {{ ops: {ops} }}\n"
    );
    fs::write(dir.path().join("script.yaml"), scenario).unwrap();
    let output = output_text(&run(dir.path(), &["run", "script.yaml"]));
    assert!(output.starts_with("VALID"), "{output}");
}

#[test]
fn nightly_jobs_build_the_harness_workspace() {
    let project = new_project();
    let output = run(
        project.path(),
        &[
            "night",
            "init",
            "--scheduler",
            "gitlab",
            "--squall",
            "harness/target/release/harness",
        ],
    );
    assert!(output.status.success(), "{}", output_text(&output));
    let job = fs::read_to_string(project.path().join("squall-night.gitlab-ci.yml")).unwrap();
    assert_eq!(
        job.matches("--manifest-path harness/Cargo.toml --config harness/.cargo/config.toml")
            .count(),
        1,
        "{job}"
    );
}

#[test]
fn the_released_flag_for_a_checkout_still_works() {
    let dir = tempfile::tempdir().unwrap();
    let output = run(dir.path(), &["init", "new", "--path", "."]);
    assert!(
        output.status.code() == Some(2)
            && output_text(&output).contains("not a checkout of Squall"),
        "{}",
        output_text(&output)
    );
    assert!(
        run(
            dir.path(),
            &["init", "new", "--path", checkout().to_str().unwrap()]
        )
        .status
        .success()
    );
}
