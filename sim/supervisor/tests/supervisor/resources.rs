//! The host's CPU time and descriptors that a process tree uses. Each test runs in its own process.

use crate::{
    programs::program,
    reexecute::{assert_passes, child_argument, command},
    simulation::{CallLog, Node, try_simulate},
};
use squall_machine::{Machine, MachineConfig};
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
        let (test, mut limited) = (command(name, ""), Command::new("/bin/sh"));
        limited
            .args(["-c", "ulimit -n 64 && exec \"$@\"", "sh"])
            .arg(std::env::current_exe().unwrap())
            .args(test.get_args())
            .envs(test.get_envs().map(|(name, value)| (name, value.unwrap())));
        return assert_passes(&mut limited);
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
