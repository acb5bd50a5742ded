//! A clone behaves like a run from scratch, and leaves nothing behind.

use crate::{
    programs::{executable, program},
    reexecute::{assert_passes, child_argument, command},
    safety::{find_process, marker},
    simulation::{CallLog, Node, assert_same_calls, simulate},
};
use nix::sys::{
    signal::{Signal, raise},
    wait::{WaitPidFlag, waitpid},
};
use squall_env::{Disk, OpenMode};
use squall_machine::{Machine, MachineConfig};
use squall_supervisor::{
    Exit, Forked, Program, Snapshot, can_snapshot, exit_clone, flush_mappings,
};
use std::{
    fs,
    io::{BufRead, BufReader},
    os::unix::process::ExitStatusExt,
    process::Stdio,
    sync::Arc,
    time::Duration,
};

const MILLISECOND: Duration = Duration::from_millis(1);

/// Runs a test in its own process, because a clone would inherit the descriptors of other tests.
fn isolated(name: &str, test: impl FnOnce()) {
    executable("clones");
    match child_argument() {
        Some(_) => test(),
        None => assert_passes(&mut command(&format!("clones::{name}"), "")),
    }
}

/// Returns the output and calls of each of `clones` clones, or of a run from scratch if that is 0.
/// If `is_temporary`, each clone has its own snapshot, and the original continues after the last.
fn transcripts(program: Program, clones: usize, is_temporary: bool) -> Vec<String> {
    let (log, file) = (CallLog::default(), tempfile::NamedTempFile::new().unwrap());
    let (watcher, path) = (Arc::new(log.clone()), file.path().to_owned());
    let body = move |machine| async move {
        let node = Node::new(&machine, 1);
        let running = node.start_until_ready(program).await;
        node.sleep(MILLISECOND).await;
        while !can_snapshot() {
            assert!(clones == 0 || Snapshot::take().is_err());
            node.sleep(MILLISECOND).await;
        }
        let finish = async {
            let output = running.finish().await;
            assert_eq!(output.exit, Exit::Code(0), "{output:#?}");
            [output.lines, log.take()].concat().join("\n")
        };
        if clones == 0 {
            return vec![finish.await];
        }
        let (mut snapshot, mut transcripts) = (None, Vec::new());
        for _ in 0..clones {
            let own = snapshot.get_or_insert_with(|| {
                if is_temporary {
                    Snapshot::take_temporarily().unwrap()
                } else {
                    Snapshot::take().unwrap()
                }
            });
            let Forked::Template(clone) = own.fork().unwrap() else {
                drop(snapshot);
                fs::write(path, finish.await).unwrap();
                exit_clone(7);
            };
            assert_eq!(clone.wait().unwrap().code(), Some(7));
            transcripts.push(fs::read_to_string(&path).unwrap());
            snapshot.take_if(|_| is_temporary);
        }
        if is_temporary {
            transcripts.push(finish.await);
        }
        transcripts
    };
    Machine::run_watched(MachineConfig::minimal(1), watcher, body)
        .unwrap()
        .0
}

fn assert_clones_are_exact(program: Program) {
    let lines = |text: &str| Vec::from_iter(text.lines().map(String::from));
    let expected = lines(&transcripts(program.clone(), 0, false)[0]);
    for is_temporary in [false, true] {
        for transcript in transcripts(program.clone(), 2, is_temporary) {
            assert_same_calls(&expected, &lines(&transcript));
        }
    }
}

macro_rules! exact_clones {
    ($($case:ident),*) => {$(
        #[test]
        fn $case() {
            let case = stringify!($case);
            isolated(case, || assert_clones_are_exact(program("clones", case)));
        }
    )*};
}

exact_clones!(
    shared_memory,
    mapped_files,
    fork_advice,
    seams,
    threads,
    exited_main_thread,
    pending_signal,
    spinning,
    in_vfork
);

#[test]
fn kernel_aio() {
    executable("aio");
    isolated("kernel_aio", || {
        assert_clones_are_exact(program("aio", "snapshot"))
    });
}

#[test]
fn sdk_library_and_file() {
    isolated("sdk_library_and_file", || {
        assert_clones_are_exact(crate::sdk::sdk("random"))
    });
}

#[test]
fn other_simulations_are_unaffected() {
    isolated("other_simulations_are_unaffected", || {
        std::thread::scope(|scope| {
            for case in ["shared_memory", "mapped_files", "in_vfork"] {
                scope.spawn(|| assert_clones_are_exact(program("clones", case)));
            }
        });
    });
}

/// Returns the numbers of this process's descriptors and children, including zombies.
fn resources() -> (usize, usize) {
    let parent = format!("\nPPid:\t{}\n", std::process::id());
    let children = fs::read_dir("/proc").unwrap().flatten().filter(|entry| {
        fs::read_to_string(entry.path().join("status")).is_ok_and(|text| text.contains(&parent))
    });
    // The watchdog's thread briefly opens files in /proc.
    let descriptors = fs::read_dir("/proc/self/fd").unwrap().flatten();
    let targets = descriptors.filter_map(|entry| fs::read_link(entry.path()).ok());
    let lasting = targets.filter(|path| !path.starts_with("/proc") || path.ends_with("mem"));
    (lasting.count(), children.count())
}

#[test]
fn programs_are_reaped_however_a_clone_ends() {
    isolated("programs_are_reaped_however_a_clone_ends", || {
        let family = program("clones", "family");
        simulate(1, async |node| {
            let mut running = node.start_until_ready(family).await;
            let mut snapshot = Snapshot::take().unwrap();
            let before = resources();
            for ending in ["exit", "kill", "drop"].repeat(10) {
                let Forked::Template(clone) = snapshot.fork().unwrap() else {
                    running.expect("ready").await;
                    if ending == "kill" {
                        raise(Signal::SIGKILL).unwrap();
                    }
                    exit_clone(7);
                };
                match ending {
                    "exit" => assert_eq!(clone.wait().unwrap().code(), Some(7)),
                    "kill" => assert_eq!(clone.wait().unwrap().signal(), Some(9)),
                    _ => drop(clone),
                }
                assert_eq!(resources(), before);
            }
        });
        assert!(waitpid(None, Some(WaitPidFlag::WNOHANG)).is_err());
    });
}

#[test]
fn no_process_survives_the_template() {
    if let Some(marker) = child_argument() {
        let family = program("clones", &format!("family {marker}"));
        return simulate(1, async |node| {
            let mut running = node.start_until_ready(family).await;
            if let Forked::Template(clone) = Snapshot::take().unwrap().fork().unwrap() {
                return drop(clone.wait());
            }
            running.expect("ready").await;
            println!("started");
            _ = std::io::stdin().read_line(&mut String::new());
        });
    }
    let marker = marker("template");
    let mut template = command("clones::no_process_survives_the_template", &marker);
    let mut template = template
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let _open_input = template.stdin.take();
    let mut lines = BufReader::new(template.stdout.take().unwrap()).lines();
    let has_started = lines.any(|line| line.unwrap().ends_with("started"));
    let process = find_process(&marker);
    template.kill().unwrap();
    template.wait().unwrap();
    assert!(has_started && process.is_some());
    assert!((0..1_000).any(|_| {
        std::thread::park_timeout(10 * MILLISECOND);
        find_process(&marker).is_none()
    }));
}

#[test]
fn flushing_passes_mapped_stores_to_the_disk() {
    let program = program("clones", "mapped_files");
    let bytes = simulate(1, async |node| {
        let (sender, opened) = tokio::sync::oneshot::channel();
        node.machine.boot(node.host, |_| async move {
            _ = sender.send(squall_machine::SimDisk::current());
            squall_supervisor::run(program, |_, _| {}).await;
            Ok(())
        });
        node.sleep(500 * MILLISECOND).await;
        let file = opened
            .await
            .unwrap()
            .open("file", OpenMode::Existing)
            .await
            .unwrap();
        let first_byte = || file.with_cache(|bytes, _| bytes[0]).unwrap();
        let before = first_byte();
        flush_mappings();
        [before, first_byte()]
    });
    assert_eq!(&bytes, b"ab");
}
