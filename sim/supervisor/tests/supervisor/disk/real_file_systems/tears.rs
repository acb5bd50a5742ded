//! Compares the ways in which a power loss can tear a write, on ext4 and in its model.
//!
//! The kernel may have written any page and committed its journal. The device may then have stored any
//! sectors that it has received since that commit's flush of its cache.

use super::images::{FILE_SYSTEMS, Images, ONE_TEST};
use crate::disk::outcomes::{EXT4, Files, after, describe, sample, search};
use std::{collections::BTreeSet, fs, os::unix::fs::FileExt};

const BLOCK: usize = 4096;

/// The operations that make a file durable, and one that then writes to its second or third block.
/// Linux may cache the first two blocks of a file as one page, but not these.
const CASES: [(&str, &str); 7] = [
    ("create a 12288", "write a 4096 8192"),
    ("create a 0; truncate a 12288", "write a 4096 8192"),
    ("create a 0; fallocate a 0 12288", "write a 4096 8192"),
    (
        "create a 4096; append a 4096; truncate a 12288",
        "write a 6144 4096",
    ),
    ("create a 4096", "append a 1500"),
    ("create a 4096", "append a 8000"),
    ("create a 4196", "append a 3000"),
];

/// What the kernel has done on its own. `idle` commits the journal.
const BACKGROUND_WORK: [&str; 5] = [
    "",
    "; idle",
    "; write-back a 4096 4096; idle",
    "; write-back a 8192 4096; idle",
    "; write-back a 4096 8192; idle",
];

/// Describes a file by its length, and by how much of the `new` data each block has.
fn kind(found: &Files, old: &Files, new: &Files) -> String {
    let block = |files: &Files, start: usize| {
        let bytes = files["a"].iter().chain(std::iter::repeat(&0));
        Vec::from_iter(
            bytes
                .take(found["a"].len())
                .skip(start)
                .take(BLOCK)
                .copied(),
        )
    };
    let state = |start| match block(found, start) {
        bytes if bytes == block(old, start) => " old",
        bytes if bytes == block(new, start) => " new",
        _ => " torn",
    };
    let states = String::from_iter((0..found["a"].len()).step_by(BLOCK).map(state));
    format!("{}{states}", found["a"].len())
}

/// Returns the results of a power loss while the kernel writes what `operations` have left in its cache.
fn real_outcomes(images: &Images, operations: &str) -> BTreeSet<Files> {
    let mount = images.start();
    images.apply(&mount, operations, &[]);
    images.run("cp --remove-destination running flushed");
    images.apply(&mount, "write-back a 4096 8192", &[]);
    images.run("cp --remove-destination running issued");
    drop(mount);
    let [flushed, issued] = ["flushed", "issued"].map(|it| fs::read(images.path(it)).unwrap());
    let changed = (0..issued.len()).step_by(BLOCK);
    let changed =
        Vec::from_iter(changed.filter(|at| flushed[*at..][..BLOCK] != issued[*at..][..BLOCK]));
    assert!(
        changed.len() <= 2,
        "the kernel has written more than the data of: {operations}"
    );
    // Of each block, the device has stored no sector, every second one, or all.
    let outcome = |choice: usize| {
        images.run("cp --remove-destination flushed crashed");
        let image = fs::File::options()
            .write(true)
            .open(images.path("crashed"))
            .unwrap();
        for (start, step) in changed
            .iter()
            .zip([choice % 3, choice / 3])
            .filter(|it| it.1 > 0)
        {
            for at in (*start..start + BLOCK).step_by(512 * step) {
                image.write_all_at(&issued[at..][..512], at as u64).unwrap();
            }
        }
        drop(image);
        images.recover()
    };
    (0..3usize.pow(changed.len() as u32)).map(outcome).collect()
}

#[test]
#[ignore = "needs root and loop devices"]
fn ext4_and_its_model_tear_writes_in_the_same_ways() {
    let _guard = ONE_TEST.lock();
    let images = Images::new(FILE_SYSTEMS[0]);
    for (setup, change) in CASES {
        let operations = format!("{setup}; sync; {change}");
        let [old, new] =
            [setup, &operations].map(|it| images.outcome(&format!("{it}; sync"), &[]).0);
        let mut real_kinds = BTreeSet::new();
        for work in BACKGROUND_WORK {
            let operations = format!("{operations}{work}");
            let real = real_outcomes(&images, &operations);
            real_kinds.extend(real.iter().map(|files| kind(files, &old, &new)));
            let missing = after(&operations, EXT4, move |node| {
                let missing = real
                    .iter()
                    .filter(|files| search(node, files, 100).is_err());
                Vec::from_iter(missing.map(describe))
            });
            assert!(
                missing.is_empty(),
                "the model lacks {missing:?} after: {operations}"
            );
        }
        let simulated = after(&format!("{operations}; idle"), EXT4, |node| {
            sample(node, 3000)
        });
        let kinds = BTreeSet::from_iter(simulated.iter().map(|files| kind(files, &old, &new)));
        println!("{operations}\n   ext4: {real_kinds:?}\n  model: {kinds:?}");
        assert!(
            kinds.is_subset(&real_kinds),
            "ext4 lacks a result after: {operations}"
        );
    }
}
