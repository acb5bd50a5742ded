//! The host's resources that a process tree uses. Each test runs in its own process.

use crate::{
    programs::program,
    reexecute::{assert_passes, child_argument, command},
    simulation::{CallLog, Node, abort_of, run, try_simulate},
};
use squall_machine::{AbortKind, Machine, MachineConfig};
use std::{
    fs::{self, File},
    process::Command,
    sync::Arc,
    time::Duration,
};

/// Returns the CPU time of the children that this process has reaped, rounded down.
fn cpu_time_of_children() -> Duration {
    let stat = fs::read_to_string("/proc/self/stat").unwrap();
    let fields = stat.rsplit(')').next().unwrap().split_whitespace();
    let ticks = fields.skip(13).take(2).map(|n| n.parse::<u64>().unwrap());
    Duration::from_millis(10 * ticks.sum::<u64>())
}

fn assert_passes_with_limit(limit: &str, test: &Command) {
    let mut limited = Command::new("/bin/sh");
    limited
        .args(["-c", &format!("ulimit {limit} && exec \"$@\""), "sh"])
        .arg(std::env::current_exe().unwrap())
        .args(test.get_args())
        .envs(test.get_envs().map(|(name, value)| (name, value.unwrap())));
    assert_passes(&mut limited);
}

#[test]
fn a_limit_of_the_host_changes_nothing_or_ends_the_run_with_its_name() {
    const CASES: [(&str, &str, u32); 5] = [
        ("-v 4000000", "mmap", 8_000),
        ("-v 4000000", "mremap", 8_000),
        ("-d 1000000", "mprotect", 2_000),
        ("-d 1000000", "brk", 2_000),
        ("-f 4096", "file", 8),
    ];
    let reserve = |how, size| program("host", &format!("reserve {how} {size}"));
    let small_run = |how| format!("{:?}", run(1, &reserve(how, 1)));
    let Some(argument) = child_argument() else {
        let name = "resources::a_limit_of_the_host_changes_nothing_or_ends_the_run_with_its_name";
        for (index, (limit, how, _)) in CASES.into_iter().enumerate() {
            assert_passes_with_limit(
                limit,
                &command(name, &format!("{index} {}", small_run(how))),
            );
        }
        return;
    };
    let (index, unlimited) = argument.split_once(' ').unwrap();
    let (limit, how, size) = CASES[index.parse::<usize>().unwrap()];
    assert_eq!(small_run(how), unlimited);
    let abort = abort_of(reserve(how, size));
    assert_eq!(abort.kind, AbortKind::Unsupported);
    assert!(
        abort.message.contains(&format!("`ulimit {}`", &limit[..2])),
        "{abort}"
    );
}

#[test]
fn cpu_time_of_descendants_is_counted() {
    let busy = program("processes", "busy_grandchild");
    if child_argument().is_none() {
        let name = "resources::cpu_time_of_descendants_is_counted";
        return assert_passes(&mut command(name, ""));
    }
    let body = |machine| async move { Node::new(&machine, 1).start(busy).finish().await };
    let log = Arc::new(CallLog::default());
    let (output, reported) = Machine::run_watched(MachineConfig::minimal(1), log, body).unwrap();
    let passed = output.lines.iter().filter(|line| line.ends_with(" = 1"));
    assert_eq!(passed.count(), 3, "{output:#?}");
    let used = cpu_time_of_children();
    assert!(
        !used.is_zero() && reported >= used,
        "{reported:?} of {used:?}"
    );
}

#[test]
fn lack_of_descriptors_ends_the_run_instead_of_losing_a_wake_up() {
    let waker = program("processes", "wake_child");
    if child_argument().is_none() {
        let name = "resources::lack_of_descriptors_ends_the_run_instead_of_losing_a_wake_up";
        return assert_passes_with_limit("-n 64", &command(name, ""));
    }
    let result = try_simulate(1, async |node| {
        node.start_until_ready(waker).await;
        let _all_descriptors: Vec<_> =
            std::iter::from_fn(|| File::open("/dev/null").ok()).collect();
        node.sleep(Duration::from_secs(2)).await;
    });
    let abort = result.unwrap_err();
    assert!(abort.message.contains("Too many open files"), "{abort}");
}
