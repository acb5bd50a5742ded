//! Tests the guarantees of each kind of sync, and results that real file systems have produced.

use super::outcomes::{EXT4, POSIX, after, describe, files_of, parse, search};
use squall_effect::PowerLoss;
use squall_machine::{DiskGuarantees, FileView, Volume};

/// Returns whether the rename in `operations` is certain to survive on ext4.
fn commits_rename(operations: &str) -> bool {
    let operations = operations.replace("RENAME", "rename old new");
    let operations = format!("create old 1; create log 5000; sync; {operations}");
    after(&operations, EXT4, |node| {
        node.machine.end(node.host, Some(PowerLoss::Everything));
        let files = node
            .machine
            .copy_files(node.host, Volume::Disk, FileView::Current);
        files_of(files).contains_key("new")
    })
}

#[test]
fn sync_commits_names_that_precede_a_change_to_its_files_metadata() {
    for operations in [
        "RENAME; sync-dir .",
        "RENAME; fsync new",
        "RENAME; append log 1; fdatasync log",
        "RENAME; write-dsync log 5000 1",
        "RENAME; truncate log 1; fdatasync log",
        "RENAME; create other 0; fdatasync other",
        "RENAME; tick; write log 0 1; fsync log",
        "fallocate log 8192 4096; sync; RENAME; write log 8192 1; fdatasync log",
        "truncate log 20000; sync; RENAME; store-msync log 16384 1",
    ] {
        assert!(commits_rename(operations), "{operations}");
    }
}

#[test]
fn other_syncs_commit_no_names() {
    for operations in [
        "RENAME; tick; write log 0 1; fdatasync log",
        "RENAME; tick; write-dsync log 0 1",
        "RENAME; tick; store-msync log 0 1",
        "RENAME; fsync log",
        "RENAME; fdatasync new",
        "RENAME; append log 9000; sync-file-range log 7",
        "RENAME; append log 9000; store-msync log 0 1",
        "write log 0 1; sync; RENAME; write log 0 1; fsync log",
        "append log 1; RENAME; fsync log",
        "fallocate log 8192 4096; write log 8192 1; sync; RENAME; write log 8193 1; fdatasync log",
    ] {
        assert!(!commits_rename(operations), "{operations}");
    }
}

fn is_possible(operations: &str, files: &str, guarantees: DiskGuarantees) -> bool {
    let files = parse(files);
    after(operations, guarantees, move |node| {
        search(node, &files, 3).is_ok()
    })
}

const REPLACE: &str = "create state 64; sync; create tmp 64; rename tmp state; sync-dir .";

#[test]
fn results_of_ext4_are_possible_in_both_models() {
    for (operations, files) in [
        (REPLACE, "state=C*64"),
        (REPLACE, "state=0*64"),
        ("create a 60; sync; create a 50; sync-dir .", "a=0*50"),
        (
            "create a 600; sync; write a 0 600; append a 10; sync-file-range a 7",
            "a=C*600",
        ),
        (
            "create a 100; sync; write a 8192 10; write-dsync a 0 10",
            "a=D*10,A*90",
        ),
        (
            "create a 64; sync; append a 900; sync-dir .",
            "a=A*64,0*900",
        ),
        (
            "create a 64; sync; append a 9; sync-dir .; append a 9",
            "a=A*64,0*9",
        ),
        (
            "create a 9; sync; write a 0 9; sync-file-range a 7; write a 0 9",
            "a=C*9",
        ),
        (
            "create a 6000; sync; truncate a 100; sync-file-range a 7",
            "a=A*100,0*3996,A*1904",
        ),
    ] {
        assert_eq!(describe(&parse(files)), files);
        assert!(
            is_possible(operations, files, EXT4),
            "{operations}: {files}"
        );
        assert!(
            is_possible(operations, files, POSIX),
            "{operations}: {files}"
        );
    }
}

#[test]
fn results_of_other_file_systems_are_possible_only_in_the_posix_model() {
    for (operations, files) in [
        (REPLACE, "state="),
        ("create a 5; create b 5; fsync b", "b=B*5"),
        (
            "create a 5; sync; create b 5; rename b a; rename a c; fsync c",
            "a=A*5 c=C*5",
        ),
        ("create a 0; sync; append a 1500", "a=C*512"),
        (
            "create a 0; truncate a 1024; sync; write a 0 1024",
            "a=0*512,D*512",
        ),
        (
            "create a 0; fallocate a 0 1024; sync; write a 0 1024",
            "a=D*512,0*512",
        ),
        (
            "create a 5000; sync; truncate a 500; write-dsync a 8192 10",
            "a=A*4096,0*4096,D*10",
        ),
        (
            "mkdir d; create a 5; sync; rename a d/a; sync-dir d",
            "a=B*5 d/= d/a=B*5",
        ),
    ] {
        assert!(
            !is_possible(operations, files, EXT4),
            "{operations}: {files}"
        );
        assert!(
            is_possible(operations, files, POSIX),
            "{operations}: {files}"
        );
    }
}

#[test]
fn ext4_gives_a_new_file_no_length_before_it_writes_the_data() {
    assert!(!is_possible("create a 64; sync-dir .", "a=0*64", EXT4));
}
