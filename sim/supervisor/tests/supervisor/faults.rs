//! The effects of the machine's faults on a program.

use crate::{
    programs::program,
    simulation::{Node, Output, simulate},
};
use squall_effect::{
    ClockChange, Damage, DiskAccess, DiskChange, Errno, Probability, Signal, Span,
};
use squall_supervisor::{Exit, Program};
use std::{collections::BTreeSet, time::Duration};

const SECOND: Duration = Duration::from_secs(1);

/// Ends `writer` once it is ready, and returns the contents of `files` that a range of seeds leave.
pub fn contents_after_crash(writer: &Program, power_loss: bool, files: &str) -> BTreeSet<String> {
    let crash = |seed| {
        let (writer, reader) = (writer.clone(), program("faults", &format!("print {files}")));
        simulate(seed, async move |node| {
            node.start_until_ready(writer).await;
            node.machine.end_process(node.host, power_loss);
            node.start(reader).finish().await.lines.concat()
        })
    };
    (0..if power_loss { 12 } else { 2 }).map(crash).collect()
}

pub fn set(texts: &[&str]) -> BTreeSet<String> {
    texts.iter().map(|text| text.to_string()).collect()
}

#[test]
fn only_a_power_loss_resets_the_monotonic_clock_and_the_boot_id() {
    let reader = program("host", "boot");
    let boots = simulate(1, async move |node| {
        let mut boots = Vec::new();
        for power_loss in [false, true, false, false] {
            boots.push(node.start(reader.clone()).finish().await.lines);
            node.machine.end_process(node.host, power_loss);
            node.sleep(100 * SECOND).await;
        }
        boots
    });
    let value = |boot: usize, line: usize| boots[boot][line].parse::<i64>().unwrap();
    let continues = |line| {
        [1, 2, 3].map(|boot| (100..=101).contains(&(value(boot, line) - value(boot - 1, line))))
    };
    assert_eq!(
        (continues(0), continues(1)),
        ([true, false, true], [true; 3])
    );
    assert!((10..=31).contains(&value(2, 0)), "{boots:?}");
    let keeps_id = [1, 2, 3].map(|boot| boots[boot][2] == boots[boot - 1][2]);
    assert_eq!(keeps_id, [true, false, true]);
}

/// Applies `fault` once the case is ready, and returns its later output.
pub fn output_after(case: &str, fault: impl AsyncFnOnce(&Node) + Send + 'static) -> Output {
    let program = program("faults", case);
    simulate(1, async |node| {
        let running = node.start_until_ready(program).await;
        fault(&node).await;
        running.finish().await
    })
}

const WRITERS: [&str; 3] = [
    "write_files",
    "store_to_files msync",
    "store_to_files fsync",
];

#[test]
fn power_loss_keeps_synced_data_and_can_lose_the_rest() {
    for writer in WRITERS {
        let found = contents_after_crash(&program("faults", writer), true, "synced unsynced");
        assert!(
            found.iter().all(|both| both.starts_with("new ")),
            "{writer}: {found:?}"
        );
        assert!(
            found.is_superset(&set(&["new old", "new new"])),
            "{writer}: {found:?}"
        );
    }
}

#[test]
fn kill_keeps_unsynced_writes_and_stores() {
    for writer in WRITERS {
        let found = contents_after_crash(&program("faults", writer), false, "synced unsynced");
        assert_eq!(found, set(&["new new"]), "{writer}");
    }
}

#[test]
fn exit_keeps_unsynced_stores() {
    let [writer, reader] =
        ["store_to_files msync exit", "print unsynced"].map(|case| program("faults", case));
    let output = simulate(1, async |node| {
        node.start(writer).finish().await;
        node.machine.end_process(node.host, false);
        node.start(reader).finish().await
    });
    assert_eq!(output.lines, ["new"]);
}

#[test]
fn kill_can_fall_between_two_writes() {
    let crash = |seed| {
        let [writer, reader] = ["write_twice", "print log"].map(|case| program("faults", case));
        simulate(seed, async move |node| {
            node.start_until_ready(writer).await;
            node.sleep(Duration::from_micros(4 * seed)).await;
            node.machine.end_process(node.host, false);
            node.start(reader).finish().await.lines.concat()
        })
    };
    assert_eq!(
        (0..30).map(crash).collect::<BTreeSet<_>>(),
        set(&["", "first", "first+second"])
    );
}

#[test]
fn rename_is_durable_only_after_directory_sync() {
    let found = |case| contents_after_crash(&program("faults", case), true, "file");
    assert_eq!(found("replace_file directory"), set(&["new"]));
    assert_eq!(found("replace_file file"), set(&["old", "new"]));
}

#[test]
fn journaled_rename_is_durable_after_a_sync_of_the_file() {
    let mut writer = program("faults", "replace_file file");
    writer.disk.journaled_names = true;
    assert_eq!(contents_after_crash(&writer, true, "file"), set(&["new"]));
}

#[test]
fn atomic_sectors_are_never_torn() {
    let (mut writer, whole) = (
        program("faults", "overwrite_sector"),
        set(&[&"o".repeat(400), &"n".repeat(400)]),
    );
    assert!(!contents_after_crash(&writer, true, "file").is_subset(&whole));
    writer.disk.atomic_sectors = true;
    assert_eq!(contents_after_crash(&writer, true, "file"), whole);
}

#[test]
fn disk_faults_reach_the_program() {
    let errors = |access| DiskChange::Errors {
        on: vec![access],
        errno: Errno::Eio,
        rate: Probability {
            numerator: 1,
            denominator: 1,
        },
    };
    let healthy = ["read = 4", "write = 4096", "sync = 0", "seconds = 0"];
    for (change, index, line) in [
        (errors(DiskAccess::Read), 0, "read = Input/output error"),
        (errors(DiskAccess::Write), 1, "write = Input/output error"),
        (errors(DiskAccess::Sync), 2, "sync = Input/output error"),
        (DiskChange::Full { free_space: 0 }, 1, "write = 4092"),
        (DiskChange::Slow(Span::fixed(3 * SECOND)), 3, "seconds = 3"),
    ] {
        let mut expected = healthy;
        expected[index] = line;
        let output = output_after("use_disk", async |node| {
            node.machine.add_disk_fault(node.host, change)
        });
        assert_eq!(output.lines, expected);
    }
}

#[test]
fn corruption_is_visible_through_a_mapping() {
    let output = output_after("watch_mapping", async |node| {
        node.machine
            .damage_disk(
                node.host,
                &Damage::Flip {
                    files: None,
                    bits: 1,
                },
            )
            .unwrap();
    });
    assert_eq!(output.lines, ["flipped bits = 1", "read agrees = 1"]);
}

/// Applies `fault` to a server and its client between two echoes, and returns the client's output.
fn echo_after(fault: impl AsyncFnOnce(&Node, &Node) + Send + 'static) -> Output {
    let [server, client] = ["echo_server", "echo_client"].map(|case| program("faults", case));
    simulate(1, async |first| {
        let second = Node::new(&first.machine, 2);
        first.start_until_ready(server).await;
        let mut client = second.start(client);
        client.expect("0").await;
        fault(&first, &second).await;
        client.finish().await
    })
}

#[test]
fn partition_delays_data_until_it_heals() {
    let output = echo_after(async |server, client| {
        server.machine.cut(client.host, server.host);
        server.sleep(6 * SECOND).await;
        server.machine.heal(client.host, server.host);
    });
    assert!(output.lines[0].parse::<u32>().unwrap() >= 5, "{output:?}");
}

#[test]
fn paused_server_responds_after_it_resumes() {
    let output = echo_after(async |server, _| {
        server.machine.pause(server.host);
        server.sleep(6 * SECOND + SECOND / 2).await;
        server.machine.resume(server.host);
    });
    assert_eq!(output.lines, ["5"]);
}

#[test]
fn kill_closes_connections() {
    let output = echo_after(async |server, _| _ = server.machine.end_process(server.host, false));
    assert_eq!(output.exit, Exit::Code(1));
}

#[test]
fn clock_jumps_move_only_deadlines_on_that_clock() {
    for (case, change, expected) in [
        (
            "sleep_on wall",
            ClockChange::Wall(6_000_000_000),
            "wall 10, monotonic 4",
        ),
        (
            "sleep_on wall",
            ClockChange::Wall(-6_000_000_000),
            "wall 10, monotonic 16",
        ),
        (
            "sleep_on monotonic",
            ClockChange::Wall(6_000_000_000),
            "wall 16, monotonic 10",
        ),
        (
            "sleep_on monotonic",
            ClockChange::Leap(60 * SECOND),
            "wall 61, monotonic 61",
        ),
    ] {
        let output = output_after(case, async move |node| {
            node.sleep(SECOND).await;
            node.machine.change_clock(node.host, change);
        });
        assert_eq!(output.lines, [expected]);
    }
}

#[test]
fn sigterm_runs_the_handler_or_ends_the_program() {
    let terminate = |case| {
        output_after(case, async |node| {
            _ = node.machine.signal(node.host, Signal::Terminate)
        })
    };
    let handled = terminate("handle_sigterm");
    assert_eq!(handled.lines, ["received signal 15"]);
    assert_eq!(handled.exit, Exit::Code(3));
    assert_eq!(terminate("idle").exit, Exit::Signal(15));
}
