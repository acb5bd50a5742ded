//! Compares the results in [`device_errors`](crate::disk::device_errors) with ext4 on a failing device.

use super::images::{FILE_SYSTEMS, Images, ONE_TEST};
use crate::disk::device_errors::{CASES, summarize};
use std::collections::BTreeSet;

#[test]
#[ignore = "needs root and loop devices"]
fn ext4_has_the_listed_results() {
    let _guard = ONE_TEST.lock();
    let images = Images::new(FILE_SYSTEMS[0]);
    // The blocks of files follow those of the journal.
    let [journal, data] = [images.journal_block(0), images.journal_block(1023) + 1];
    let [journal, data] = [journal, data].map(|block| block.to_string());
    let data_fails = vec![("FAILING_FROM", data.as_str())];
    let pages_are_evicted = vec![data_fails[0], ("EVICTS", "1")];
    let journal_fails = vec![("FAILING_FROM", journal.as_str()), ("COMMITS", "1")];
    for case in CASES {
        let circumstances = match case.operations {
            it if it.contains("fail reads") => vec![&data_fails],
            it if it.contains("try sync-dir") => vec![&journal_fails],
            _ => vec![&data_fails, &pages_are_evicted, &journal_fails],
        };
        let outcomes = circumstances
            .iter()
            .map(|env| images.outcome(case.operations, env));
        let real = BTreeSet::from_iter(outcomes.map(summarize));
        let of_kernel = |own: &[&str]| {
            real == case
                .results
                .iter()
                .chain(own)
                .map(|it| it.to_string())
                .collect()
        };
        assert!(
            of_kernel(case.on_linux_6) || of_kernel(case.on_linux_7),
            "{real:#?} after: {}",
            case.operations
        );
    }
}
