//! Kernel AIO under the disk's faults and at the triggers of calls.

use crate::{programs::program, simulation::simulate};
use squall_effect::{DiskAccess, DiskChange, Errno, PowerLoss, Probability, Span};
use squall_history::{
    NodeId,
    calls::{FileCall, NodeCall, Side},
};
use squall_machine::CallObserver;
use std::{sync::Arc, time::Duration};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

const DELAY: Duration = Duration::from_millis(300);

fn slow() -> DiskChange {
    DiskChange::Slow(Span::fixed(DELAY))
}

fn reader() -> squall_supervisor::Program {
    program("faults", "print file")
}

#[test]
fn write_is_durable_only_once_a_sync_has_completed() {
    for (case, expected) in [
        ("plain completed", "old"),
        ("O_DSYNC submitted", "old"),
        ("O_DSYNC completed", "new"),
        ("RWF_DSYNC completed", "new"),
        ("FDSYNC submitted", "old"),
        ("FDSYNC completed", "new"),
    ] {
        let (writer, reader) = (program("aio", &format!("overwrite {case}")), reader());
        let found = simulate(1, async move |node| {
            node.machine.add_disk_fault(node.host, slow());
            node.start_until_ready(writer).await;
            node.machine.end(node.host, Some(PowerLoss::Everything));
            node.start(reader).finish().await.lines.concat()
        });
        assert_eq!(found.trim(), expected, "{case}");
    }
}

#[test]
fn only_a_full_sync_of_an_overwrite_saves_an_earlier_rename() {
    for (how, expected) in [
        ("FSYNC", "moved"),
        ("O_SYNC", "moved"),
        ("RWF_SYNC", "moved"),
        ("FDSYNC", "missing"),
        ("O_DSYNC", "missing"),
    ] {
        let mut writer = program("aio", &format!("rename_and_sync {how}"));
        writer.disk.journaled_names = true;
        let reader = program("faults", "print b");
        let found = simulate(1, async move |node| {
            node.start_until_ready(writer).await;
            node.machine.end(node.host, Some(PowerLoss::Everything));
            node.start(reader).finish().await.lines.concat()
        });
        assert_eq!(found.trim(), expected, "{how}");
    }
}

/// Returns the milliseconds until two writes are submitted and complete, and their lowest result.
fn timed_writes(fault: DiskChange) -> [i64; 3] {
    let program = program("aio", "timed_writes");
    let output = simulate(1, async |node| {
        let running = node.start_until_ready(program).await;
        node.machine.add_disk_fault(node.host, fault);
        running.finish().await
    });
    std::array::from_fn(|index| output.lines[index].parse().unwrap())
}

#[test]
fn slow_disk_delays_the_event_and_not_the_submission() {
    let [submitted, completed, result] = timed_writes(slow());
    assert!(
        submitted < 10 && completed >= DELAY.as_millis() as i64,
        "{submitted} {completed}"
    );
    assert_eq!(result, 4096);
}

#[test]
fn disk_errors_are_the_results_of_events() {
    for access in [DiskAccess::Write, DiskAccess::Sync] {
        let fault = DiskChange::Errors {
            on: vec![access],
            errno: Errno::Eio,
            rate: Probability::ALWAYS,
        };
        assert_eq!(timed_writes(fault)[2], -i64::from(libc::EIO), "{access:?}");
    }
    let full = DiskChange::Full { free_space: 0 };
    assert_eq!(timed_writes(full)[2], -i64::from(libc::ENOSPC));
}

/// Holds a node at each side of its writes and syncs.
struct Holder(UnboundedSender<(Side, FileCall)>);

impl CallObserver for Holder {
    fn observe(&self, _: NodeId, side: Side, call: &NodeCall) -> bool {
        matches!(call, NodeCall::File(kind @ (FileCall::Write | FileCall::Sync), _)
            if self.0.send((side, *kind)).is_ok())
    }

    fn count_system_call(&self) {}

    fn is_supervised(&self) -> bool {
        true
    }
}

#[test]
fn triggers_fire_around_each_write_and_each_sync() {
    let program = program("aio", "timed_writes");
    let (steps, output) = simulate(1, async |node| {
        let (running, (sender, mut held)) =
            (node.start_until_ready(program).await, unbounded_channel());
        node.machine.observe_calls(Arc::new(Holder(sender)));
        node.machine.add_disk_fault(node.host, slow());
        let mut steps = Vec::new();
        for _ in 0..8 {
            let (side, kind) = held.recv().await.unwrap();
            steps.push((side, kind, node.machine.now()));
            node.machine.release(node.host);
        }
        (steps, running.finish().await)
    });
    let submission = [
        (Side::Before, FileCall::Write),
        (Side::After, FileCall::Write),
        (Side::Before, FileCall::Sync),
    ];
    let expected = [
        &submission[..],
        &submission,
        &[(Side::After, FileCall::Sync); 2],
    ]
    .concat();
    assert_eq!(
        Vec::from_iter(steps.iter().map(|it| (it.0, it.1))),
        expected
    );
    assert!(steps[6].2.since(steps[2].2) >= DELAY, "{steps:?}");
    assert_eq!(output.lines[2], "4096");
}
