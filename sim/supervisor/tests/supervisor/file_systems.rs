//! The directories in memory, `sync`, and the host's symbolic links.

use crate::{
    programs::program,
    simulation::{abort_of, run, simulate, try_simulate},
};
use squall_supervisor::Program;
use std::{fs, os::unix::fs::symlink, time::Duration};

#[test]
fn memory_survives_only_a_kill_and_a_synced_disk_survives_both() {
    for (seed, power_loss) in [(1, false), (1, true), (2, true), (3, true)] {
        let [writer, reader] =
            ["write_everywhere", "read_everywhere"].map(|case| program("special_files", case));
        let output = simulate(seed, async move |node| {
            let mut running = node.start(writer);
            running.expect("rename = Invalid cross-device link").await;
            running.expect("ready").await;
            node.machine.end_process(node.host, power_loss);
            node.start(reader).finish().await
        });
        let in_memory = if power_loss { "missing" } else { "new" };
        assert_eq!(output.lines, [in_memory, in_memory, in_memory, "new"]);
    }
}

#[test]
fn waiting_call_does_not_continue_on_a_reused_descriptor() {
    let output = run(1, &program("special_files", "reuse_descriptor")).0;
    assert_eq!(output.lines, ["old reader = Bad file descriptor"]);
}

#[test]
fn store_beyond_the_size_limit_ends_the_run() {
    let at_exit = abort_of(program("special_files", "store_far_into_file"));
    let waiting = program("special_files", "store_far_into_file wait");
    let at_kill = try_simulate(1, async |node| {
        node.start_until_ready(waiting).await;
        node.machine.end_process(node.host, false);
        node.sleep(Duration::from_secs(1)).await;
    });
    for abort in [at_exit, at_kill.unwrap_err()] {
        assert!(abort.message.contains("more than 1 GiB"), "{abort}");
    }
}

#[test]
fn only_a_directory_with_reports_of_runs_is_hidden() {
    let dir = tempfile::tempdir().unwrap();
    for path in ["reports/runs", "app/reports/runs", "app/reports/code"] {
        fs::create_dir_all(dir.path().join(path)).unwrap();
    }
    let mut program = Program::new("/bin/sh");
    program.args = ["-c", "cd /opt/x && echo * app/*"].map(String::from).into();
    program.mounts = vec![("/opt/x".to_string(), dir.path().to_path_buf())];
    assert_eq!(run(1, &program).0.lines, ["app app/reports"]);
}

#[test]
fn link_of_the_host_never_reveals_a_path_of_the_host() {
    let dir = tempfile::tempdir().unwrap();
    let (public, private) = (dir.path().join("public"), dir.path().join("private"));
    fs::create_dir(&public).unwrap();
    for (target, link) in [(public.join("file"), "inside"), (private, "outside")] {
        fs::write(&target, "").unwrap();
        symlink(target, public.join(link)).unwrap();
    }
    fs::create_dir_all(public.join("releases/1")).unwrap();
    symlink("releases/1", public.join("current")).unwrap();
    // The mount lies in a directory that is otherwise in memory.
    let mut program = program(
        "special_files",
        "real_paths /tmp/a/b/inside /tmp/a/b/outside /tmp/a /tmp/a/b/current/..",
    );
    program.mounts = vec![("/tmp/a/b".to_string(), public)];
    assert_eq!(
        run(1, &program).0.lines,
        [
            "/tmp/a/b/file",
            "/tmp/a/b/outside",
            "/tmp/a",
            "/tmp/a/b/releases"
        ]
    );
}
