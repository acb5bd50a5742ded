//! Scripts, the lifetime of a process tree, and the effects of faults on it.

use crate::{
    faults::{contents_after_crash, set},
    programs::{executable, program},
    simulation::{Output, run, run_twice, simulate},
};
use squall_effect::{DiskChange, Signal, Span};
use squall_supervisor::{Exit, Program};
use std::{collections::BTreeSet, fs, os::unix::fs::symlink, time::Duration};

/// Returns a shell that runs `script`. The test programs are in `/tests`.
fn shell(script: &str) -> Program {
    let mut shell = Program::new("/bin/sh");
    shell.args = vec!["-c".to_string(), script.to_string()];
    let names = ["isolation", "processes"].into_iter();
    shell.mounts = names
        .map(|name| (format!("/tests/{name}"), executable(name)))
        .collect();
    shell
}

fn assert_output(output: Output, lines: &[&str], exit: Exit) {
    assert_eq!(output.lines, lines);
    assert_eq!(output.exit, exit);
}

#[test]
fn script_starts_with_its_interpreter_and_finds_its_neighbours() {
    let dir = tempfile::tempdir().unwrap();
    symlink("/bin/echo", dir.path().join("neighbour")).unwrap();
    let mut script = Program::new(dir.path().join("start"));
    script.args = vec!["first".to_string()];
    for interpreter in ["/bin/sh -e", "/usr/bin/env sh"] {
        let text = format!("#!{interpreter}\necho $0 $1 $$\ncommand -v neighbour\n");
        fs::write(&script.executable, text).unwrap();
        let lines = [
            "/opt/service/bin/start first 100",
            "/opt/service/bin/neighbour",
        ];
        assert_output(run_twice(1, &script), &lines, Exit::Code(0));
    }
}

#[test]
fn program_keeps_the_name_of_its_link() {
    let dir = tempfile::tempdir().unwrap();
    let mut link = shell("echo ${0##*/}; test -x $0");
    link.executable = dir.path().join("alias");
    symlink("/bin/sh", &link.executable).unwrap();
    assert_output(run(1, &link).0, &["alias"], Exit::Code(0));
}

#[test]
fn interpreter_of_a_virtual_environment_keeps_its_installation() {
    let venv = tempfile::tempdir().unwrap();
    fs::create_dir(venv.path().join("bin")).unwrap();
    fs::write(venv.path().join("package"), "installed\n").unwrap();
    let mut python = shell("echo $0; cat ${0%/*}/../package 2> /dev/null");
    python.executable = venv.path().join("bin/python");
    symlink("/bin/sh", &python.executable).unwrap();
    // Any other link belongs to the installation of its target.
    assert_eq!(run(1, &python).0.exit, Exit::Code(1));
    fs::write(venv.path().join("pyvenv.cfg"), "").unwrap();
    let lines = ["/opt/service/bin/python", "installed"];
    assert_output(run(1, &python).0, &lines, Exit::Code(0));
}

#[test]
fn signal_for_a_process_is_not_lost_with_its_main_thread() {
    for way in ["exit", "block", "exec"] {
        let program = program("processes", &format!("signal_for_leaving_thread {way}"));
        for seed in 0..4 {
            assert_eq!(
                run(seed, &program).0.lines,
                ["lost = 0"],
                "{way}, seed {seed}"
            );
        }
    }
}

#[test]
fn optional_calls_do_not_end_the_run() {
    let lines = run(1, &program("processes", "older_calls all")).0.lines;
    let last = &lines[lines.len() - 5..];
    assert!(last[0].contains("SYS_get_robust_list"), "{lines:#?}");
    assert!(last.iter().all(|line| line.ends_with(" = 1")), "{last:#?}");
}

#[test]
fn seed_decides_the_order_of_processes_and_their_random_bytes() {
    let race = shell("for i in 1 2 3; do echo $i & done; wait");
    let orders: BTreeSet<_> = (0..6).map(|seed| run_twice(seed, &race).lines).collect();
    assert!(orders.len() > 1, "{orders:?}");
    let random = run_twice(
        1,
        &shell("for i in 1 2; do /tests/processes random_bytes; done"),
    );
    assert_ne!(random.lines[0], random.lines[1]);
}

#[test]
fn program_lasts_until_a_main_process_fails_or_all_exit() {
    for (script, lines, code) in [
        (
            "(sleep 1; echo daemon; exit 3) & sleep 9 &",
            &["daemon"][..],
            3,
        ),
        ("( (sleep 1; echo daemon) & ) &", &["daemon"], 0),
        ("(sleep 1; echo worker) & exit 4", &[], 4),
        (
            "( (sleep 1; exit 5) & ); sleep 2; echo server",
            &["server"],
            0,
        ),
    ] {
        assert_output(run(1, &shell(script)).0, lines, Exit::Code(code));
    }
}

#[test]
fn stop_reaches_a_server_behind_a_wrapper() {
    let server = "(trap 'sleep 1; echo stopped; exit 3' TERM; sleep 99 & sleep 1; kill -STOP $!; echo ready; wait)";
    for script in [format!("{server}; echo unreachable"), format!("{server} &")] {
        let wrapper = shell(&script);
        let output = simulate(1, async |node| {
            let mut running = node.start(wrapper);
            running.expect("ready").await;
            node.sleep(Duration::from_secs(1)).await;
            node.machine.signal(node.host, Signal::Terminate);
            running.finish().await
        });
        assert_output(output, &["stopped"], Exit::Code(3));
    }
}

#[test]
fn stop_ends_all_threads_during_a_slow_sync() {
    let program = program("processes", "sync_beside_thread");
    let output = simulate(1, async |node| {
        let running = node.start_until_ready(program).await;
        let slow = DiskChange::Slow(Span::fixed(Duration::from_secs(9)));
        node.machine.add_disk_fault(node.host, slow);
        node.sleep(Duration::from_secs(1)).await;
        node.machine.signal(node.host, Signal::Terminate);
        running.finish().await
    });
    assert_output(output, &[], Exit::Signal(libc::SIGTERM));
}

#[test]
fn fork_fails_at_the_limit() {
    let lines = ["256: Resource temporarily unavailable", "status 0"];
    assert_output(
        run(1, &program("processes", "fork_until_limit")).0,
        &lines,
        Exit::Code(0),
    );
}

#[test]
fn no_process_survives_a_kill_at_any_moment() {
    let churn = program("processes", "churn");
    simulate(1, async move |node| {
        // Every real process of a program is traced by the thread that runs the simulation.
        let children = || {
            let own = format!("TracerPid:\t{}\n", nix::unistd::gettid());
            let processes = fs::read_dir("/proc").unwrap().flatten();
            let statuses =
                processes.filter_map(|dir| fs::read_to_string(dir.path().join("status")).ok());
            statuses.filter(|status| status.contains(&own)).count()
        };
        for round in 0..12 {
            node.start_until_ready(churn.clone()).await;
            node.sleep(Duration::from_micros(round * round * 40)).await;
            assert!(children() >= 2);
            node.machine.end_process(node.host, round % 2 == 0);
            node.sleep(Duration::from_millis(1)).await;
            assert_eq!(children(), 0);
        }
    });
}

#[test]
fn unsynced_changes_of_a_child_survive_a_kill_but_not_always_a_power_loss() {
    let writer = program("processes", "write_in_child");
    assert_eq!(
        contents_after_crash(&writer, false, "written stored"),
        set(&["new new"])
    );
    let found = contents_after_crash(&writer, true, "written stored");
    assert!(
        found.iter().any(|both| both.starts_with("old")),
        "{found:?}"
    );
    assert!(found.iter().any(|both| both.ends_with("old")), "{found:?}");
}

#[test]
fn child_is_confined_like_its_parent() {
    let dir = tempfile::tempdir().unwrap();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let mut script = shell(&format!(
        "(echo > /mounted/new) 2> /dev/null || echo rejected; /tests/isolation connect_to_port {port} | cat"
    ));
    script
        .mounts
        .push(("/mounted".to_string(), dir.path().into()));
    let lines = ["rejected", "connect = Connection refused"];
    assert_output(run(1, &script).0, &lines, Exit::Code(0));
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 0);
}
