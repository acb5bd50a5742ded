//! Portable archives, and the fingerprints of programs that a run loads.

use crate::support::{binary, expect_exit, root, text};
use std::{
    fs::{self, File},
    io::{Read, Write},
    path::PathBuf,
    process::Command,
};
use tempfile::TempDir;
use zip::{ZipArchive, ZipWriter, write::SimpleFileOptions};

/// Starts a store that has no disk, and reads the file that the parameter names.
const SCRIPT: &str = "#!/bin/sh\ncd /opt/system\necho *\ntest -s secret || exit 9\n\
    test -e /usr/absent && exit 9\n[ $1 = none ] || read line <$1\n\
    LD_PRELOAD=/opt/system/link.so exec ./server plain n1\n";

const SYSTEM: &str = "format: 1\nname: store\nbinary: sh\n\
    args: ['{system_dir}/start.sh', '{param.reads}']\nparams: { reads: [none, secret] }\n\
    ports: { client: 80 }\nprotocol: http\n\
    http: { register: { read: 'GET /kv/{key}', write: 'PUT /kv/{key}' } }\n";

const SCENARIO: &str = "format: 1\nname: x\nduration: 1s\ncluster: { nodes: 1 }\n\
    workloads: [register: { clients: 1, keys: 3, think: 50ms }]\n\
    faults: [{ at: 800ms, kill: { target: n1, restart_after: 100ms } }]\n";

const RUN: &str = "reports/latest/x/0 --system service/system.yaml";

struct Project(TempDir);

impl Project {
    fn empty() -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        fs::create_dir(project.at("tmp")).unwrap();
        project
    }

    /// Returns a project with a saved failure of the store, which `script` starts.
    fn failing(script: &str) -> Project {
        let project = Project::empty();
        fs::create_dir(project.at("service")).unwrap();
        for (name, contents) in [
            ("service/start.sh", script),
            ("service/system.yaml", SYSTEM),
            ("service/secret", "password\n"),
            ("x.yaml", SCENARIO),
        ] {
            fs::write(project.at(name), contents).unwrap();
        }
        let source = root().join("sim/packs/binary/src/clients/protocol/tests/server.c");
        for args in [
            ["-pthread", "-o", "server", source.to_str().unwrap()],
            ["-shared", "-oextra.so", "-xc", "/dev/null"],
        ] {
            let status = Command::new("cc")
                .args(args)
                .current_dir(project.at("service"))
                .status();
            assert!(status.unwrap().success());
        }
        std::os::unix::fs::symlink("extra.so", project.at("service/link.so")).unwrap();
        project.expect("run x.yaml --system service/system.yaml", 1, "INVALID");
        project
    }

    fn at(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Runs a command, which must print `part` and leave no temporary files.
    #[track_caller]
    fn expect(&self, args: &str, code: i32, part: &str) -> String {
        let mut command = crate::support::command(binary());
        command.args(args.split(' ')).env("TMPDIR", self.at("tmp"));
        let output = command.current_dir(&self.0).output().unwrap();
        let output = expect_exit(&output, code) + &text(&output.stderr);
        assert!(output.contains(part), "no `{part}` in:\n{output}");
        assert_eq!(fs::read_dir(self.at("tmp")).unwrap().count(), 0);
        output
    }

    fn write_zip(&self, fill: impl FnOnce(&mut ZipWriter<File>, SimpleFileOptions)) {
        let mut zip = ZipWriter::new(File::create(self.at("bad.zip")).unwrap());
        fill(&mut zip, SimpleFileOptions::default());
        zip.finish().unwrap();
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_archive_replaces_the_installation() {
    let project = Project::failing(SCRIPT);
    let saved = fs::read(project.at("reports/latest/x/0/run.json")).unwrap();
    let saved: serde_json::Value = serde_json::from_slice(&saved).unwrap();
    let digest = saved["digest"].as_str().unwrap();
    project.expect(&format!("export {RUN}"), 2, "add `--portable`");
    project.expect(
        &format!("export {RUN} --portable --dry-run"),
        0,
        "/extra.so\n",
    );
    assert!(!project.at("x-0.zip").exists());
    project.expect(&format!("export {RUN} --portable"), 0, digest);
    let service = project.at("service").canonicalize().unwrap();
    let zip = ZipArchive::new(File::open(project.at("x-0.zip")).unwrap()).unwrap();
    let has = |name| {
        zip.index_for_name(&format!("host{}/{name}", service.display()))
            .is_some()
    };
    assert!(has("server") && !has("secret"));

    // A file that the archive lacks must not come from the host.
    let changed = "x-0.zip --run-programs --set reads=secret";
    project.expect(&format!("replay {changed}"), 6, "service/secret\", which");
    project.expect(&format!("verify {changed} --count 1"), 4, "archive lacks");

    fs::remove_dir_all(service).unwrap();
    for command in ["replay", "debug", "shrink", "explain", "verify"] {
        project.expect(&format!("{command} x-0.zip"), 2, "pass `--run-programs`");
    }
    let replayed = project.expect("replay --run-programs x-0.zip --json", 1, digest);
    assert!(!replayed.contains("warning"), "{replayed}");
    project.expect(
        "shrink --run-programs x-0.zip --budget 2k-units",
        0,
        "'--run-programs=x-0.zip' x-0.min.yaml",
    );
    project.expect("replay --run-programs=x-0.zip x-0.min.yaml", 1, "INVALID");
}

#[test]
#[ignore = "slow; CI runs it"]
fn explain_does_not_take_a_missing_file_for_a_pass() {
    // Each other timing seed looks for another name.
    let project =
        Project::failing(&SCRIPT.replace("absent", "$(od -An -N8 -tx8 /dev/urandom | tr -d ' ')"));
    project.expect(&format!("export {RUN} --portable"), 0, "verified");
    project.expect(
        "explain --run-programs x-0.zip",
        6,
        "the archive lacks \"/usr/",
    );
}

#[test]
fn a_replay_names_the_child_or_library_that_changed() {
    let project = Project::failing(SCRIPT);
    let server = File::options()
        .append(true)
        .open(project.at("service/server"));
    server.unwrap().write_all(b"changed").unwrap();
    fs::remove_file(project.at("service/extra.so")).unwrap();
    let output = project.expect(
        &format!("replay {RUN} --until 1ms"),
        0,
        "/opt/system/server: sha256:",
    );
    let library = output
        .lines()
        .find(|it| it.contains("/opt/system/extra.so"));
    assert!(library.unwrap().ends_with("-> absent"), "{output}");
}

#[test]
fn unpacking_stays_in_its_directory() {
    let project = Project::empty();
    let outside = project.at("outside");
    for name in [
        "../../outside",
        "host/../../../outside",
        outside.to_str().unwrap(),
    ] {
        project.write_zip(|zip, options| zip.start_file(name, options).unwrap());
        project.expect("replay bad.zip", 2, "not safe to unpack");
        project.expect("replay bad.zip --run-programs", 2, "not safe to unpack");
    }
    project.write_zip(|zip, options| {
        zip.add_symlink("link", "../..", options).unwrap();
        zip.start_file("link/outside", options).unwrap();
    });
    project.expect("replay bad.zip", 2, "has no plan.yaml");
    project.expect("replay bad.zip --run-programs", 2, "has no programs");
    assert!(!outside.exists());
}

#[test]
fn unpacking_checks_sizes() {
    let project = Project::empty();
    for (declared, message) in [(9u64 << 30, "limit of 8 GiB"), (10, "cannot unpack")] {
        project.write_zip(|zip, options| {
            zip.start_file("plan.yaml", options.large_file(true))
                .unwrap();
            std::io::copy(&mut std::io::repeat(b' ').take(0x1234), zip).unwrap();
        });
        let mut bytes = fs::read(project.at("bad.zip")).unwrap();
        let size = bytes
            .windows(8)
            .rposition(|it| it == 0x1234u64.to_le_bytes());
        bytes[size.unwrap()..][..8].copy_from_slice(&declared.to_le_bytes());
        fs::write(project.at("bad.zip"), bytes).unwrap();
        project.expect("replay bad.zip", 2, message);
    }
}

#[test]
fn an_invalid_manifest_is_rejected() {
    let project = Project::empty();
    let with_file = |path: &str| {
        let file = serde_json::json!({ "kind": "file", "size": 0, "mode": 0o755, "modified": 0 });
        serde_json::json!({
            "format": 1,
            "options": { "system": "s", "node_binary": [], "upgrade_binary": [], "set": [] },
            "host": {
                "current_dir": "/", "variables": {}, "listings": {}, "unreadable": {},
                "entries": { path: { "found": file } }, "opened": [path],
            },
        })
        .to_string()
    };
    for (manifest, message) in [
        ("{".into(), "line 1 column 1"),
        ("{\"format\": 3}".into(), "newer format"),
        (with_file("/../host.json"), "not a canonical path"),
        (with_file("/s"), "is missing"),
    ] {
        project.write_zip(|zip, options| {
            zip.start_file("host.json", options).unwrap();
            zip.write_all(manifest.as_bytes()).unwrap();
        });
        project.expect("replay bad.zip --run-programs", 2, message);
    }
}
