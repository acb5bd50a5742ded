//! A program cannot affect the host or outlive its run, and what is not simulated is reported.

use crate::{
    programs::program,
    reexecute::{child_argument, command},
    simulation::{abort_of, run, simulate},
};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use squall_machine::AbortKind;
use squall_supervisor::{Exit, Program};
use std::{
    fs,
    io::{BufRead, BufReader, ErrorKind},
    net::TcpListener,
    os::unix::fs::PermissionsExt,
    path::Path,
    process::Stdio,
    time::Duration,
};

#[test]
fn connection_never_reaches_a_real_listener() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let case = format!("connect_to_port {}", listener.local_addr().unwrap().port());
    assert_eq!(
        run(1, &program("isolation", &case)).0.lines,
        ["connect = Connection refused"]
    );
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn mounted_directory_cannot_be_changed() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("file");
    fs::write(&file, "original").unwrap();
    fs::create_dir(dir.path().join("empty")).unwrap();
    let metadata = |path: &Path| {
        let metadata = path.metadata().unwrap();
        (metadata.permissions(), metadata.modified().unwrap())
    };
    let before = [metadata(dir.path()), metadata(&file)];
    let mut program = program("isolation", "change_mount");
    program.mounts = vec![("/mounted".to_string(), dir.path().into())];
    let (output, _) = run(1, &program);
    assert_eq!((output.exit, output.lines.len()), (Exit::Code(0), 19));
    for line in output.lines {
        assert!(line.ends_with(char::is_alphabetic), "succeeded: {line}");
    }
    assert_eq!(fs::read_to_string(&file).unwrap(), "original");
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 2);
    assert_eq!([metadata(dir.path()), metadata(&file)], before);
}

#[test]
fn files_outside_the_mounts_are_invisible() {
    let dir = tempfile::tempdir_in("/tmp").unwrap();
    fs::create_dir(dir.path().join("public")).unwrap();
    let private = dir.path().join("private");
    fs::write(&private, "").unwrap();
    let case = format!("look_up /mounted /mounted/../private {}", private.display());
    let mut program = program("isolation", &case);
    program.mounts = vec![("/mounted".to_string(), dir.path().join("public"))];
    let missing = "access = No such file or directory";
    assert_eq!(run(1, &program).0.lines, ["access = 0", missing, missing]);
}

/// Returns an argument that identifies the real process of one test.
pub fn marker(test: &str) -> String {
    format!("{test}-{}", std::process::id())
}

/// Returns the id of the process whose last argument is `marker`.
pub fn find_process(marker: &str) -> Option<i32> {
    fs::read_dir("/proc").unwrap().flatten().find_map(|entry| {
        let pid = entry.file_name().to_str()?.parse().ok()?;
        let args = fs::read(entry.path().join("cmdline")).ok()?;
        args.ends_with(format!("\0{marker}\0").as_bytes())
            .then_some(pid)
    })
}

/// Returns whether a process exists, even as a zombie.
fn exists(pid: i32) -> bool {
    Path::new(&format!("/proc/{pid}")).exists()
}

/// Returns the cores that a thread may use, in the kernel's notation. `dir` is its directory.
fn allowed_cores(dir: &str) -> String {
    let status = fs::read_to_string(format!("{dir}/status")).unwrap();
    let list = status
        .lines()
        .find_map(|line| line.strip_prefix("Cpus_allowed_list:"));
    list.unwrap().trim().to_string()
}

#[test]
fn program_runs_on_a_core_that_the_harness_may_use() {
    let allowed = allowed_cores("/proc/thread-self");
    let last_core = allowed.rsplit([',', '-']).next().unwrap().to_string();
    let mut only = nix::sched::CpuSet::new();
    only.set(last_core.parse().unwrap()).unwrap();
    let marker = marker("core");
    let idle = program("isolation", &format!("idle {marker}"));
    let run = move || {
        nix::sched::sched_setaffinity(nix::unistd::Pid::from_raw(0), &only).unwrap();
        simulate(1, async move |node| {
            node.start_until_ready(idle).await;
            allowed_cores(&format!("/proc/{}", find_process(&marker).unwrap()))
        })
    };
    assert_eq!(std::thread::spawn(run).join().unwrap(), last_core);
}

#[test]
fn no_process_survives_a_kill_or_the_end_of_its_run() {
    let marker = marker("kill");
    let idle = program("isolation", &format!("idle {marker}"));
    let last = simulate(1, async move |node| {
        node.start_until_ready(idle.clone()).await;
        let killed = find_process(&marker).unwrap();
        node.machine.end_process(node.host, false);
        node.sleep(Duration::from_millis(1)).await;
        assert!(!exists(killed));
        node.start_until_ready(idle).await;
        // A paused process must also die with its run.
        node.machine.pause(node.host);
        node.sleep(Duration::from_secs(3)).await;
        find_process(&marker).unwrap()
    });
    assert!(!exists(last));
}

#[test]
#[allow(
    clippy::disallowed_methods,
    reason = "the test waits for a real process"
)]
fn no_process_survives_the_harness() {
    if let Some(marker) = child_argument() {
        let idle = program("isolation", &format!("idle {marker}"));
        return simulate(1, async |node| {
            node.start_until_ready(idle).await;
            println!("started");
            _ = std::io::stdin().read_line(&mut String::new());
        });
    }
    let marker = marker("harness");
    let mut harness = command("safety::no_process_survives_the_harness", &marker);
    let mut harness = harness
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(harness.stdout.take().unwrap()).lines();
    let has_started = lines.any(|line| line.unwrap().ends_with("started"));
    let process = find_process(&marker);
    harness.kill().unwrap();
    harness.wait().unwrap();
    assert!(has_started && process.is_some());
    let is_gone = (0..1_000).any(|_| {
        std::thread::sleep(Duration::from_millis(10));
        find_process(&marker).is_none()
    });
    assert!(is_gone);
}

#[test]
fn kill_from_outside_aborts_the_run() {
    // One program mostly waits in system calls, and the other makes none.
    for case in ["idle", "count_forever"] {
        let marker = marker(case);
        let program = program("isolation", &format!("{case} {marker}"));
        let killer = std::thread::spawn(move || {
            let pid = std::iter::repeat_with(|| find_process(&marker))
                .flatten()
                .next()
                .unwrap();
            std::thread::park_timeout(Duration::from_millis(200));
            kill(Pid::from_raw(pid), Signal::SIGKILL).unwrap();
            pid
        });
        let abort = abort_of(program);
        assert!(
            abort.message.contains("lost control of the program"),
            "{abort}"
        );
        assert!(!exists(killer.join().unwrap()));
    }
}

fn assert_unsupported(program: Program, expected: &str) {
    let abort = abort_of(program);
    assert_eq!(abort.kind, AbortKind::Unsupported);
    assert!(abort.message.contains(expected), "{abort}");
}

#[test]
fn unavailable_calls_and_options_are_counted() {
    let program = program("isolation", "unavailable_calls");
    let summary = simulate(1, async |node| {
        let running = node.start(program);
        let unavailable = running.unavailable.clone();
        running.finish().await;
        unavailable.summary().unwrap()
    });
    let expected = "fcntl(F_GET_SEALS) = EINVAL (1x), keyctl() = ENOSYS (2x)";
    assert!(summary.ends_with(expected), "{summary}");
}

#[test]
fn unsupported_call_is_named() {
    let expected = "`ptrace`, but Squall does not simulate debugging";
    assert_unsupported(program("isolation", "tracing"), expected);
    assert_unsupported(program("isolation", "unknown_call"), "`syscall_9999`");
}

#[test]
fn file_that_cannot_run_is_explained() {
    let dir = tempfile::tempdir().unwrap();
    let path = |name| dir.path().join(name);
    fs::write(path("script"), "#!/missing/sh\n").unwrap();
    fs::write(path("text"), "text").unwrap();
    crate::programs::copy(&crate::programs::executable("isolation"), &path("plain"));
    fs::set_permissions(path("plain"), fs::Permissions::from_mode(0o644)).unwrap();
    for (name, reason) in [
        (
            "script",
            "the program cannot see its interpreter \"/missing/sh\"",
        ),
        ("text", "it is not a Linux program"),
        ("missing", "No such file or directory"),
        (
            "plain",
            "cannot execute it (Permission denied): check that it is executable",
        ),
    ] {
        let expected = format!("cannot start {}: {reason}", path(name).display());
        assert_unsupported(Program::new(path(name)), &expected);
    }
}
