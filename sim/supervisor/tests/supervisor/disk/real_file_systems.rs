//! Compares the disk model with ext4, XFS and btrfs on loop devices.
//!
//! `SQUALL_DISK_SEQUENCES` is a range of seeds such as `0..100`, or one sequence of operations.

mod failing_device;
mod images;
mod tears;

use super::{
    outcomes::{EXT4, POSIX, after, describe, search},
    sequences::sequence,
};
use images::{FILE_SYSTEMS, Images, ONE_TEST};

fn selected_sequences() -> Vec<String> {
    let text = std::env::var("SQUALL_DISK_SEQUENCES").unwrap_or("0..100".to_string());
    let Some((start, end)) = text.split_once("..") else {
        return vec![text];
    };
    let [start, end] = [start, end].map(|it| it.parse().expect("expected seeds such as 0..100"));
    (start..end).map(sequence).collect()
}

#[test]
#[ignore = "needs root, loop devices, xfsprogs and btrfs-progs"]
fn every_real_outcome_is_possible_in_the_model() {
    let _guard = ONE_TEST.lock();
    let sequences = selected_sequences();
    let outcomes_on = |file_system| {
        let images = Images::new(file_system);
        Vec::from_iter(sequences.iter().map(|it| images.outcome(it, &[]).0))
    };
    let outcomes = std::thread::scope(|scope| {
        let threads = FILE_SYSTEMS.map(|it| scope.spawn(move || outcomes_on(it)));
        threads.map(|thread| thread.join().unwrap())
    });
    let (mut impossible, mut disagreements) = (0, 0);
    for (index, operations) in sequences.iter().enumerate() {
        let real = outcomes.each_ref().map(|all| all[index].clone());
        disagreements += usize::from(real.iter().any(|files| *files != real[0]));
        for (model, guarantees, covered) in [("ext4", EXT4, 1), ("POSIX", POSIX, real.len())] {
            let wanted = real[..covered].to_vec();
            let results = after(operations, guarantees, move |node| {
                Vec::from_iter(wanted.iter().map(|files| search(node, files, 100)))
            });
            for ((result, files), (kind, ..)) in results.iter().zip(&real).zip(FILE_SYSTEMS) {
                let Err(closest) = result else { continue };
                impossible += 1;
                println!("The {model} model lacks a result of {kind} after: {operations}");
                println!(
                    "     real: {}\n  closest: {}",
                    describe(files),
                    describe(closest)
                );
            }
        }
    }
    let count = sequences.len();
    println!("{count} sequences, of which {disagreements} differ between the file systems");
    assert!(count > 0, "no sequence is selected");
    assert_eq!(impossible, 0, "real outcomes are impossible in a model");
}
