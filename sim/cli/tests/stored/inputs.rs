//! Tests the files in which d832eaf0 recorded what runs depend on: `inputs.json`, `secrets.key`,
//! `squall-build.json` and call logs of format 3.

use super::{SIXTH, unpack};
use crate::support::{binary, command, expect_exit, text};
use squall_run::CallLog;
use std::{fs, path::PathBuf};
use tempfile::TempDir;

/// The value of `$TOKEN` in the stored runs, and another one with the same one-byte checksum.
const TOKEN: &str = "password-000000";
const OTHER_TOKEN: &str = "password-000011";

const SAVED_RUN: &str = "shard-1/greets-62c8a7-undisturbed/0";

/// A directory in which the release ran `squall test`.
struct Project {
    _stored: TempDir,
    dir: PathBuf,
}

impl Project {
    fn stored(name: &str) -> Project {
        let stored = unpack(SIXTH, "stored.tar.gz");
        Project {
            dir: stored.path().join(name),
            _stored: stored,
        }
    }

    /// Runs `squall` with the project's stored cache, asserts its exit code, and returns both of its
    /// streams.
    fn run(&self, args: &str, token: &str, code: i32) -> String {
        let output = command(binary())
            .args(args.split(' '))
            .env("TOKEN", token)
            .env("XDG_CACHE_HOME", self.dir.join("cache"))
            .current_dir(&self.dir)
            .output()
            .unwrap();
        expect_exit(&output, code) + &text(&output.stderr)
    }

    fn replay(&self, token: &str) -> String {
        let system = "reports/tests/greets-62c8a7/system.yaml";
        self.run(&format!("replay {SAVED_RUN} --system {system}"), token, 1)
    }

    fn shell(&self, script: &str) {
        let mut shell = command("sh");
        shell.args(["-ec", script]).current_dir(&self.dir);
        expect_exit(&shell.output().unwrap(), 0);
    }
}

#[test]
fn shards_merge_only_if_their_stored_inputs_agree() {
    let project = Project::stored("greets");
    let merged = project.run("merge shard-1 shard-2", TOKEN, 1);
    assert!(merged.contains("0 passed, 2 failed"), "{merged}");
    for (shard, input) in [
        ("other-settings", "/opt/project/settings"),
        ("other-token", "$TOKEN"),
    ] {
        let error = project.run(&format!("merge shard-1 {shard}"), TOKEN, 2);
        assert!(error.contains(input), "{error}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_replay_compares_files_and_secrets_with_the_stored_ones() {
    let project = Project::stored("greets");
    let stored_hash = "sha256:87428fc5";
    let unchanged = project.replay(TOKEN);
    assert!(!unchanged.contains("$TOKEN"), "{unchanged}");
    assert!(!unchanged.contains(stored_hash), "{unchanged}");

    // Only the stored key can distinguish the two tokens.
    project.shell("echo b >settings");
    let changed = project.replay(OTHER_TOKEN);
    assert!(changed.contains("$TOKEN: hmac:a8cb8db0"), "{changed}");
    assert!(changed.contains(stored_hash), "{changed}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_call_log_without_data_shows_where_a_replay_differs() {
    let project = Project::stored("greets");
    let calls = [
        "0.008928410s n1 thread 100 write(1, ..., 26) = 26 data 8d206a21",
        "0.008928410s n1 thread 100 open(\"settings\", O_RDONLY, 000) = 3",
    ];
    let log = fs::File::open(project.dir.join(SAVED_RUN).join("calls.log.gz")).unwrap();
    let lines = CallLog::new(Box::new(log)).map(Result::unwrap);
    assert_eq!(Vec::from_iter(lines), calls);

    project.shell("LC_ALL=C sed -i s/greeting/farewell/ greets");
    let report = project.replay(TOKEN);
    assert!(report.contains(&format!("- {}\n", calls[0])), "{report}");
}

/// The test binary is too large to store, so another program takes its place.
#[test]
fn a_stored_build_names_exactly_the_files_that_changed() {
    let project = Project::stored("cargo");
    let binary = "target/debug/deps/app-991befecca74cce6";
    project.shell(&format!("install -D ../greets/greets {binary}"));
    let tests = "reports/tests/app-b33464";
    let run = format!("run {tests}/undisturbed.yaml --system {tests}/system.yaml");
    let error = project.run(&run, TOKEN, 2);
    assert!(
        error.contains(&format!(": {binary} has changed")),
        "{error}"
    );

    project.shell("echo >>src/lib.rs; : >build.rs");
    let error = project.run(&run, TOKEN, 2);
    let changed = format!(": build.rs, src/lib.rs, {binary} have changed");
    assert!(error.contains(&changed), "{error}");
}
