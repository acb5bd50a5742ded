//! The results of operations on a failing device, which the model and real ext4 must both have.

use super::outcomes::{EXT4, Files, POSIX, describe, files_of, observe};
use squall_effect::PowerLoss;
use squall_machine::{DiskGuarantees, FileView, Volume};
use std::collections::BTreeSet;

/// Operations, and everything that they can print and leave after a power loss that follows at once.
pub struct Case {
    pub operations: &'static str,
    pub results: &'static [&'static str],
    /// The further results where a block stays unwritten after its first write has failed.
    pub on_linux_6: &'static [&'static str],
    /// The further results where such a block cannot be read until it is written again.
    pub on_linux_7: &'static [&'static str],
}

const fn case(operations: &'static str, results: &'static [&'static str]) -> Case {
    Case {
        operations,
        results,
        on_linux_6: &[],
        on_linux_7: &[],
    }
}

const WRITE_AGAIN: Case = Case {
    operations: "create a 4096; sync; append a 4096; fail writes; try fsync a; fail none; \
                 try write a 4096 4096; try fsync a",
    results: &["fsync EIO; write EROFS; fsync EROFS; a=A*4096"],
    on_linux_6: &["fsync EIO; a=A*4096,0*4096"],
    on_linux_7: &["fsync EIO; a=A*4096,G*4096"],
};

const SYNC_DIRECTORY: Case = case(
    "create a 9; sync; rename a b; fail writes; try sync-dir .; fail none; try unlink b; \
     try rename b c; try link b c; try create c 1; try mkdir c; try chmod b; try append b 1; \
     try sync-dir .; read b 0 1",
    &[
        "sync-dir EIO; unlink EROFS; rename EROFS; link EROFS; create EROFS; mkdir EROFS; \
       chmod EROFS; append EROFS; sync-dir EROFS; read A*1; a=A*9",
    ],
);

const READ_CACHED_PAGE: Case = case(
    "create a 8192; sync; evict a; fail reads; write a 0 4096; try read a 69 1; try read a 0 8192; \
     try read a 4096 1; fail none",
    &["read E*1; read E*4096; read EIO; a=A*8192"],
);

pub const CASES: [Case; 12] = [
    WRITE_AGAIN,
    SYNC_DIRECTORY,
    READ_CACHED_PAGE,
    case(
        "create a 4096; sync; append a 4096; fail writes; try fsync a; fail none; \
         try truncate a 4096; try append a 4096; try fsync a",
        &[
            "fsync EIO; a=A*4096,H*4096",
            "fsync EIO; truncate EROFS; append EROFS; fsync EROFS; a=A*4096",
        ],
    ),
    case(
        "create a 4096; sync; write a 0 100; fail writes; try fsync a; fail none; \
         try write a 4000 96; try fsync a",
        &[
            "fsync EIO; a=C*100,A*3900,G*96",
            "fsync EIO; write EROFS; fsync EROFS; a=A*4096",
        ],
    ),
    case(
        "create a 4096; sync; truncate a 0; append a 100; fail writes; try fsync a; fail none",
        &["fsync EIO; a=A*4096"],
    ),
    case(
        "create a 200; sync; write a 0 100; fail writes; try fsync a; fail none; read a 0 200",
        &[
            "fsync EIO; read C*100,A*100; a=A*200",
            "fsync EIO; read A*200; a=A*200",
        ],
    ),
    case(
        "create a 200; sync; write a 0 100; fail writes; try fsync a; fail none; evict a; read a 0 200",
        &["fsync EIO; read A*200; a=A*200"],
    ),
    Case {
        operations: "create a 4096; sync; append a 100; fail writes; try fsync a; fail none; \
                     try read a 4096 100",
        results: &["fsync EIO; read C*100; a=A*4096"],
        on_linux_6: &["fsync EIO; read 0*100; a=A*4096"],
        on_linux_7: &["fsync EIO; read EIO; a=A*4096"],
    },
    Case {
        operations: "create a 4096; sync; append a 512; fail writes; try fsync a; fail none; \
                     try read-direct a 4096 512",
        results: &[],
        on_linux_6: &["fsync EIO; read 0*512; a=A*4096"],
        on_linux_7: &["fsync EIO; read-direct EIO; a=A*4096"],
    },
    case(
        "create a 4096; truncate a 8192; sync; evict a; fail reads; try read a 0 1; \
         try read a 4096 1; try read a 8192 1; fail none",
        &["read EIO; read 0*1; read ; a=A*4096,0*4096"],
    ),
    case(
        "create a 4096; sync; fail reads; write a 0 4096; try read a 0 1; \
         try read-direct a 0 512; fail none",
        &["read D*1; read-direct EIO; a=A*4096"],
    ),
];

/// Describes the output of some operations, and the files that they left.
pub fn summarize((files, mut lines): (Files, Vec<String>)) -> String {
    lines.push(describe(&files));
    lines.join("; ")
}

fn results_of(operations: &str, guarantees: DiskGuarantees, seeds: u64) -> BTreeSet<String> {
    let outcome = |seed| {
        observe(seed, operations, guarantees, |node| {
            let (machine, host) = (&node.machine, node.host);
            machine.end(host, Some(PowerLoss::Everything));
            files_of(machine.copy_files(host, Volume::Disk, FileView::Current))
        })
    };
    (0..seeds).map(outcome).map(summarize).collect()
}

#[test]
#[ignore = "takes a few seconds"]
fn ext4_model_has_exactly_the_results_of_ext4() {
    for case in CASES {
        let real = [case.results, case.on_linux_6, case.on_linux_7].concat();
        let seeds = if real.len() == 1 { 4 } else { 24 };
        assert_eq!(
            results_of(case.operations, EXT4, seeds),
            real.into_iter().map(String::from).collect(),
            "{}",
            case.operations
        );
    }
}

#[test]
fn writing_again_does_not_repair_a_failed_append() {
    let results = results_of(WRITE_AGAIN.operations, EXT4, 3);
    assert!(results.contains(WRITE_AGAIN.on_linux_6[0]), "{results:?}");
    let results = results_of(WRITE_AGAIN.operations, POSIX, 3);
    assert!(results.iter().any(|it| !it.contains('G')), "{results:?}");
}

#[test]
fn only_the_ext4_model_becomes_read_only_or_has_reads_that_cannot_fail() {
    for case in [SYNC_DIRECTORY, READ_CACHED_PAGE] {
        assert!(results_of(case.operations, EXT4, 1).iter().eq(case.results));
    }
    let remove = "create a 9; fail writes; try sync-dir .; fail none; try unlink a";
    assert!(results_of(remove, POSIX, 1).iter().eq(["sync-dir EIO; "]));
    let reads = results_of(READ_CACHED_PAGE.operations, POSIX, 1);
    assert!(reads.iter().eq(["read EIO; read EIO; read EIO; a=A*8192"]));
}

#[test]
fn page_that_was_just_read_does_not_fail() {
    let operations = "create a 99; sync; fail some-reads; try read a 0 1; try read a 69 1";
    let results = results_of(operations, EXT4, 8);
    assert!(
        results.contains("read A*1; read A*1; a=A*99"),
        "{results:?}"
    );
    assert!(
        results.iter().any(|it| it.starts_with("read EIO")),
        "{results:?}"
    );
    assert!(!results.contains("read A*1; read EIO; a=A*99"));
}
