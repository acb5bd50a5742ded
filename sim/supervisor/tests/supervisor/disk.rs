//! The behaviour of files at a power loss, on a full disk and after a failed sync.

mod device_errors;
mod durability;
mod outcomes;
mod real_file_systems;
mod sequences;

use crate::{
    faults::{contents_after_crash, output_after, set},
    programs::program,
    simulation::{run, simulate},
};
use squall_effect::{DiskAccess, DiskChange, Errno, PowerLoss, Probability};
use std::time::Duration;

/// Returns the contents of `files` after a power loss that discards all that is not durable.
fn durable_after(case: &str, seconds: u64, is_paused: bool, files: &str) -> String {
    let [writer, reader] = [case, &format!("print {files}")].map(|case| program("faults", case));
    simulate(1, async move |node| {
        node.start_until_ready(writer).await;
        if is_paused {
            node.machine.pause(node.host);
        }
        node.sleep(Duration::from_secs(seconds)).await;
        node.machine.end(node.host, Some(PowerLoss::Everything));
        node.start(reader).finish().await.lines.concat()
    })
}

#[test]
fn truncation_can_survive_without_the_data_after_it() {
    let mut writer = program("faults", "rewrite_file");
    (writer.disk.atomic_sectors, writer.disk.journaled_names) = (true, true);
    assert_eq!(
        contents_after_crash(&writer, true, "file"),
        set(&["", "new", "older"])
    );
}

#[test]
fn msync_and_synchronous_writes_sync_only_their_pages() {
    for call in ["msync", "write"] {
        for (page, expected) in [(0, "new"), (2, "old")] {
            let case = format!("sync_one_page {call} {page}");
            assert_eq!(durable_after(&case, 0, false, "file"), expected, "{case}");
        }
    }
}

#[test]
fn stores_update_the_modification_time_as_on_linux() {
    let program = program("durability", "times_of_stores");
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut native = std::process::Command::new(&program.executable);
    let native = native.args(&program.args).current_dir(&dir).output();
    let native = String::from_utf8(native.unwrap().stdout).unwrap();
    assert_eq!(native.matches("changed").count(), 10, "{native}");
    assert_eq!(run(1, &program).0.lines, Vec::from_iter(native.lines()));
}

#[test]
fn old_changes_are_written_back() {
    let after =
        |seconds, is_paused| durable_after("never_sync", seconds, is_paused, "written mapped");
    assert_eq!(after(29, false), "missing old");
    assert_eq!(after(41, false), "early new");
    assert_eq!(after(56, false), "early+late new");
    assert_eq!(after(56, true), "early new");
}

#[test]
fn full_disk_shortens_writes_and_cannot_fill_holes() {
    let output = output_after("fill_disk", async |node| {
        node.machine.add_disk_fault(
            node.host,
            DiskChange::Full {
                free_space: 10 << 10,
            },
        )
    });
    assert_eq!(
        output.lines,
        [
            "append = 8192",
            "offset = 8192",
            "rest = No space left on device",
            "hole = No space left on device",
            "reserve = No space left on device",
            "reserved = 4096",
            "freed = 1",
        ]
    );
}

fn small_appends(fault: DiskChange) -> Vec<String> {
    let output = output_after("small_appends", async |node| {
        node.machine.add_disk_fault(node.host, fault)
    });
    output
        .lines
        .iter()
        .map(|line| line.replace("append = ", ""))
        .collect()
}

#[test]
fn full_disk_leaves_the_rest_of_the_last_block() {
    let results = small_appends(DiskChange::Full { free_space: 0 });
    assert_eq!(results, ["100", "50", "No space left on device"]);
}

#[test]
fn partial_write_precedes_its_error() {
    let error = DiskChange::SingleError {
        on: vec![DiskAccess::Write],
        errno: Errno::Enospc,
        rate: Probability::ALWAYS,
    };
    let results = small_appends(error.with_partial_writes());
    assert!((1..100).contains(&results[0].parse::<u32>().unwrap()));
    assert_eq!(results[1..], ["No space left on device", "100"]);
}

#[test]
fn partial_overwrite_ends_with_a_block() {
    let error = DiskChange::Errors {
        on: vec![DiskAccess::Write],
        errno: Errno::Enospc,
        rate: Probability::ALWAYS,
    };
    let output = output_after("small_overwrites", async |node| {
        node.machine
            .add_disk_fault(node.host, error.with_partial_writes())
    });
    assert_eq!(
        output.lines,
        ["within = No space left on device", "across = 1"]
    );
}

#[test]
fn each_open_file_reports_a_sync_error_once() {
    for (case, expected) in [
        (
            "sync_through_each_file",
            "first -1, later 0, copy 0, second -1, again 0",
        ),
        (
            "sync_through_each_file unreported",
            "later -1, copy -1, second -1, again 0",
        ),
    ] {
        let error = DiskChange::SingleError {
            on: vec![DiskAccess::Sync],
            errno: Errno::Eio,
            rate: Probability {
                numerator: 1,
                denominator: 1,
            },
        };
        let output = output_after(case, async |node| {
            node.machine.add_disk_fault(node.host, error)
        });
        assert_eq!(output.lines, [expected]);
    }
}

#[test]
fn directory_order_depends_only_on_the_seed() {
    let [first, again, other] =
        [1, 1, 2].map(|seed| run(seed, &program("faults", "list_twice")).0.lines);
    assert_eq!(first[0].len(), "...abcdefgh".len());
    assert_eq!(first[0], first[1]);
    assert_eq!(first, again);
    assert_ne!(first, other);
}

#[test]
fn direct_transfers_must_be_aligned() {
    let output = run(1, &program("faults", "direct_transfers")).0;
    assert_eq!(output.lines, ["512 -1 -1 -1 -1 512"]);
}
