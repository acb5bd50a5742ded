//! Users' files survive a failed write, a moved project and an interrupted sweep.

use crate::support::{binary, broken_store, expect_exit, files_below, quick, squall, text};
use std::{
    collections::BTreeMap,
    fs::{self, Permissions},
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
    process::Output,
};
use tempfile::tempdir;

/// Runs a command line without quotes, and returns both of its streams.
#[track_caller]
fn expect(dir: &Path, line: &str, code: i32) -> String {
    let output = squall(dir, &Vec::from_iter(line.split(' ')));
    expect_exit(&output, code) + &text(&output.stderr)
}

/// Runs a shell script in which `$0` is Squall.
fn shell(dir: &Path, script: &str) -> Output {
    let mut command = crate::support::command("sh");
    command.args(["-c", script]).arg(binary()).current_dir(dir);
    command.output().unwrap()
}

fn contents(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let read = |path: PathBuf| (path.clone(), fs::read(path).unwrap());
    files_below(dir).into_iter().map(read).collect()
}

fn read(dir: &Path, name: &str) -> String {
    fs::read_to_string(dir.join(name)).unwrap()
}

fn mark(kind: &str) -> String {
    format!("night mark-known tickets/{kind} --link TICKET-1 --until 2099-01-01")
}

#[test]
fn a_failed_write_changes_no_file() {
    let dir = tempdir().unwrap();
    let dir = dir.path();
    fs::write(dir.join("quick.yaml"), quick("quick", "")).unwrap();
    expect(dir, "sweep quick.yaml --count 1", 0);
    expect(dir, "night add", 0);
    expect(dir, "night page", 0);
    expect(dir, &mark("first"), 0);
    // The size limit below falls within the next entry of each of these files.
    let list = read(dir, "known-failures.yaml");
    let padded = format!("#{}\n{list}", " ".repeat(500 - list.len()));
    fs::write(dir.join("known-failures.yaml"), padded).unwrap();
    fs::write(dir.join("other.jsonl"), "\n".repeat(500)).unwrap();
    let before = contents(dir);
    for line in [
        &mark("second"),
        "night add --nights other.jsonl",
        "night page",
        "new fresh.yaml",
        "init project",
        "examples more/examples",
        "list reference --out pages",
    ] {
        // Like a full disk, the limit lets a write store its first bytes.
        let output = shell(dir, &format!("trap '' XFSZ; ulimit -f 1; \"$0\" {line}"));
        let error = text(&output.stderr);
        assert!(error.contains("too large"), "{line}: {error}");
        assert!(
            !output.status.success() && contents(dir) == before,
            "{line}"
        );
    }
    for name in ["project", "more", "pages"] {
        assert!(!dir.join(name).exists(), "{name}");
    }
}

#[test]
fn concurrent_updates_of_a_file_all_take_effect() {
    let dir = tempdir().unwrap();
    let dir = dir.path();
    fs::write(dir.join("Cargo.toml"), "[workspace]\nmembers = ['*']\n").unwrap();
    for (line, file) in [
        (&*mark("new$i"), "known-failures.yaml"),
        ("init new$i", "Cargo.toml"),
    ] {
        let output = shell(
            dir,
            &format!("for i in 1 2 3 4 5 6; do \"$0\" {line} & done; wait"),
        );
        assert_eq!(
            read(dir, file).matches("new").count(),
            6,
            "{}{output:?}",
            read(dir, file)
        );
    }
}

#[test]
fn a_rewritten_file_keeps_its_links_and_permissions() {
    let dir = tempdir().unwrap();
    let dir = dir.path();
    fs::create_dir(dir.join("shared")).unwrap();
    let (link, list) = (dir.join("known-failures.yaml"), dir.join("shared/list"));
    symlink("shared/list", &link).unwrap();
    expect(dir, &mark("first"), 0);
    fs::set_permissions(&list, Permissions::from_mode(0o640)).unwrap();
    let reader = fs::File::open(&list).unwrap();
    expect(dir, &mark("second"), 0);
    assert!(link.is_symlink() && read(dir, "shared/list").contains("second"));
    assert_eq!(list.metadata().unwrap().permissions().mode() & 0o777, 0o640);
    assert!(!std::io::read_to_string(reader).unwrap().contains("second"));
    assert_eq!(files_below(dir), [list]);
}

#[test]
fn no_output_replaces_an_input() {
    let dir = tempdir().unwrap();
    let dir = dir.path();
    fs::write(dir.join("s.yaml"), broken_store("s", "")).unwrap();
    fs::write(dir.join("squall.toml"), "format = 1\n").unwrap();
    fs::write(dir.join("calls.jsonl"), "{\"type\":\"invoke\"}\n").unwrap();
    symlink("s.yaml", dir.join("link.xml")).unwrap();
    expect(dir, "run s.yaml --history h.jsonl --junit j.xml", 1);
    expect(dir, "run s.yaml --history h.jsonl --junit j.xml", 1);
    let run = "reports/latest/s/0";
    for _ in 0..2 {
        expect(dir, &format!("export {run} --out run.zip"), 0);
        expect(dir, &format!("replay {run} --packets run.pcapng"), 0);
    }
    let plan = read(dir, &format!("{run}/plan.yaml"));
    let shrunk = format!("# Shrunk from `s`, seed 0: the violation is tickets.\n{plan}");
    fs::create_dir_all(dir.join("scenarios/regressions")).unwrap();
    for file in ["small.yaml", "scenarios/regressions/bug.yaml"] {
        fs::write(dir.join(file), &shrunk).unwrap();
    }
    let before = contents(dir);
    let mut lines = Vec::new();
    for command in [
        "sweep scenarios --junit",
        "run small.yaml --junit",
        "run small.yaml --history",
        "merge reports/latest --junit",
        "verify small.yaml --junit",
        "replay small.yaml --history",
        "replay small.yaml --packets",
        "shrink small.yaml --out",
        "export reports/latest/s/0 --out",
        "night page --out",
    ] {
        for file in [
            "s.yaml",
            "link.xml",
            "squall.toml",
            "calls.jsonl",
            "small.yaml",
        ] {
            lines.push(format!("{command} {file}"));
        }
    }
    lines.push("shrink small.yaml --out scenarios/regressions/bug.yaml".into());
    lines.push(format!("run s.yaml --history {run}/history.jsonl"));
    for line in lines {
        assert!(expect(dir, &line, 2).contains("will not replace"), "{line}");
    }
    expect(dir, &format!("{} --nights s.yaml", mark("first")), 2);
    expect(
        dir,
        &format!("{} --known-failures s.yaml", mark("first")),
        65,
    );
    assert!(contents(dir) == before);
}

#[test]
fn a_report_can_go_to_a_stream() {
    let dir = tempdir().unwrap();
    let dir = dir.path();
    fs::write(dir.join("quick.yaml"), quick("quick", "")).unwrap();
    expect(dir, "sweep quick.yaml --count 1", 0);
    expect(dir, "night add", 0);
    for script in [
        "\"$0\" night page --out /dev/stdout",
        "exec 3>page 4<page; \"$0\" night page --out /dev/fd/3 && cat <&4",
        "mkfifo pipe; cat pipe & \"$0\" night page --out pipe; wait; test -p pipe",
    ] {
        let page = expect_exit(&shell(dir, script), 0);
        assert!(page.contains("</html>"), "{script}: {page}");
    }
}

#[test]
fn a_resumed_sweep_writes_the_original_reports() {
    let dir = tempdir().unwrap();
    let dir = dir.path();
    fs::write(dir.join("quick.yaml"), quick("quick", "")).unwrap();
    let options = "--count 2 --jobs 1 --budget 1ms --junit j.xml --json";
    expect(dir, &format!("sweep quick.yaml {options}"), 0);
    let first = read(dir, "j.xml");
    assert!(expect(dir, "sweep --resume --budget 1h", 0).starts_with('{'));
    assert_ne!(read(dir, "j.xml"), first);
    // A sweep's directory may come from elsewhere, so it must not get other files replaced.
    fs::write(dir.join("j.xml"), "notes").unwrap();
    assert!(expect(dir, "sweep --resume", 2).contains("is not a JUnit report"));
    assert!(expect(dir, "sweep --resume --junit k.xml --format text", 0).contains("PASS"));
    assert_eq!(read(dir, "j.xml"), "notes");
    assert!(read(dir, "k.xml").contains("<testsuites"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_incomplete_night_is_not_clean_and_resolves_nothing() {
    let dir = tempdir().unwrap();
    let dir = dir.path();
    let sweep = |options: &str, code| {
        expect(dir, &format!("sweep s.yaml {options}"), code);
    };
    fs::write(dir.join("s.yaml"), broken_store("s", "")).unwrap();
    sweep("--count 1", 1);
    expect(dir, "night add", 1);
    fs::write(dir.join("s.yaml"), quick("s", "")).unwrap();
    sweep("--count 4 --shard 1/2 --reports parts/1", 0);
    expect(dir, "merge parts", 4);
    let table = expect(dir, "night add", 1);
    assert!(table.contains("INCOMPLETE") && table.contains("no results from shard 2/2"));
    assert!(!table.contains("resolved"), "{table}");
    expect(dir, "night add --nights other.jsonl", 4);
    expect(dir, "night add --exit-zero", 0);
    expect(dir, "night page", 0);
    assert!(read(dir, "nights.html").contains("no results from shard 2/2"));

    sweep("--count 4 --shard 2/2 --reports parts/2", 0);
    expect(dir, "merge parts", 0);
    let table = expect(dir, "night add", 0);
    assert!(table.contains("resolved"), "{table}");
    assert!(
        table.contains("night 2 of 2") && !table.contains("INCOMPLETE"),
        "{table}"
    );

    // A sweep that stops at its budget is complete.
    sweep("--seeds 10..20 --jobs 1 --budget 1ms", 0);
    assert!(!expect(dir, "night add", 0).contains("INCOMPLETE"));
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod projects {
    use super::*;

    /// Runs a test that fails in a new project, and returns the printed `replay` command.
    fn fail_in(project: &Path, script: &str) -> String {
        fs::create_dir_all(project).unwrap();
        fs::write(project.join("run.sh"), format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(project.join("run.sh"), Permissions::from_mode(0o755)).unwrap();
        let root = project.canonicalize().unwrap().display().to_string();
        let options = format!("--count 1 --jobs 1 --env DB={root}/db --prepare /bin/true");
        let report = expect(
            project,
            &format!("test {options} -- {root}/run.sh {root}/x"),
            1,
        );
        let line = report.lines().find(|it| it.contains("squall replay "));
        line.unwrap().split_once("squall ").unwrap().1.to_string()
    }

    #[test]
    fn a_moved_project_replays_and_tests_itself() {
        let dir = tempdir().unwrap();
        let (old, new) = (dir.path().join("old-place"), dir.path().join("a/b/new"));
        let replay = fail_in(&old, "echo \"$1 $DB\"; . ./result");
        for (path, bytes) in contents(&old) {
            let has_path = bytes.windows(9).any(|it| it == b"old-place");
            assert!(!has_path, "{}", path.display());
        }
        fs::create_dir_all(new.parent().unwrap()).unwrap();
        fs::rename(&old, &new).unwrap();
        let report = expect(&new, &replay, 1);
        assert!(report.contains("/data/x /data/db"), "{report}");
        assert!(
            !report.contains("warning") && !report.contains("DIFFERENT"),
            "{report}"
        );

        // The copy is fixed, while the original still fails.
        expect_exit(&shell(dir.path(), "cp -a a/b/new copy; : >copy/result"), 0);
        let plan = replay.replacen("replay", "run", 1) + "/plan.yaml";
        expect(&dir.path().join("copy"), &plan, 0);

        // Earlier releases wrote the absolute path, which still works.
        let copy = dir.path().join("copy");
        let system = plan.split(' ').nth(2).unwrap();
        let absolute = format!("\"project\":{new:?}");
        let old_text = read(&copy, system).replace("\"project\":\"../../..\"", &absolute);
        fs::write(copy.join(system), old_text).unwrap();
        assert!(expect(&copy, &plan, 2).contains("not the current directory"));
        let elsewhere = plan.replace(" reports/", " ../../../copy/reports/");
        expect(&new, &elsewhere, 1);
    }

    #[test]
    fn a_regression_named_after_an_absolute_path_still_runs() {
        let dir = tempdir().unwrap();
        let dir = &dir.path().canonicalize().unwrap();
        let line = format!("test --count 1 --jobs 1 -- false {}", dir.display());
        let report = expect(dir, &line, 1);
        let replay = report.lines().find(|it| it.contains("squall replay "));
        let words = Vec::from_iter(replay.unwrap().split(' ').rev());
        let name = words[1].split('/').nth(2).unwrap();
        // This is how release 3c40734a named the command.
        let key = format!(r#"[null,[{dir:?}],null,null,null,{{}},false,["120s","8ms"]]"#);
        let hash = squall_engine::sweep::seed_from_text(&key) >> 16;
        let old_name = format!("false-{hash:06x}");
        assert_ne!(name, old_name);
        let plan = read(dir, &format!("{}/plan.yaml", words[0])).replace(name, &old_name);
        fs::create_dir_all(dir.join("scenarios/regressions")).unwrap();
        fs::write(dir.join("scenarios/regressions/old.yaml"), plan).unwrap();
        let report = expect(dir, &line, 1);
        assert!(report.contains(&old_name), "{report}");
        assert!(!report.contains("other arguments"), "{report}");
    }

    #[test]
    fn a_replay_names_the_changed_files_that_the_run_used() {
        let dir = tempdir().unwrap();
        let dir = dir.path();
        fs::create_dir(dir.join("listed")).unwrap();
        fs::write(dir.join("input"), "old\n").unwrap();
        let replay = fail_in(dir, "read x <input; : >new; echo $x listed/*; exit 1");
        fs::write(dir.join("a-note"), "").unwrap();
        fs::create_dir(dir.join("a-directory")).unwrap();
        let report = expect(dir, &replay, 1);
        assert!(!report.contains("warning"), "{report}");
        fs::write(dir.join("input"), "new\n").unwrap();
        fs::write(dir.join("listed/extra"), "").unwrap();
        let report = text(&squall(dir, &Vec::from_iter(replay.split(' '))).stderr);
        assert!(report.contains("/opt/project/input: sha256:"), "{report}");
        assert!(
            report.contains("/opt/project/listed/: `extra` is new"),
            "{report}"
        );
    }
}
