//! Tests of what a power loss can do to one file.

use super::*;
use crate::disk::{BLOCK, DiskGuarantees, WHOLE_FILE};
use squall_effect::PowerLoss;
use squall_history::stream;

const START: SimTime = SimTime(0);
const POSIX: DiskGuarantees = DiskGuarantees {
    atomic_sectors: false,
    journaled_names: false,
};
const EXT4: DiskGuarantees = DiskGuarantees {
    atomic_sectors: true,
    journaled_names: true,
};

fn cut_power(inode: &mut Inode, mode: PowerLoss, guarantees: DiskGuarantees, seed: u64) {
    inode.power_loss(&mut Loss::new(mode, guarantees, stream(seed, "disk")));
}

#[test]
fn power_loss_keeps_synced_data_and_keeps_loses_or_tears_the_rest() {
    let (mut kept, mut lost, mut torn) = (0, 0, 0);
    for seed in 0..200 {
        let mut inode = Inode::default();
        inode.write(START, 0, &[1; 3 * SECTOR]);
        let layer = inode.begin_sync(WHOLE_FILE);
        inode.complete_sync(layer);
        inode.write(START, SECTOR, &[2; SECTOR]);
        cut_power(&mut inode, PowerLoss::Chance, POSIX, seed);
        assert_eq!(inode.data().len(), 3 * SECTOR);
        assert!(
            inode.data()[..SECTOR]
                .iter()
                .chain(&inode.data()[2 * SECTOR..])
                .all(|b| *b == 1)
        );
        match inode.data()[SECTOR..2 * SECTOR]
            .iter()
            .filter(|b| **b == 2)
            .count()
        {
            0 => lost += 1,
            SECTOR => kept += 1,
            _ => torn += 1,
        }
    }
    assert!(
        kept > 30 && lost > 30 && torn > 30,
        "kept {kept}, lost {lost}, torn {torn}"
    );
}

#[test]
fn power_loss_may_drop_unsynced_tail_but_keeps_synced_head() {
    let mut lengths = std::collections::BTreeSet::new();
    for seed in 0..100 {
        let mut inode = Inode::default();
        inode.write(START, 0, b"head");
        let layer = inode.begin_sync(WHOLE_FILE);
        inode.complete_sync(layer);
        inode.write(START, 4, &[9; 2000]);
        cut_power(&mut inode, PowerLoss::Chance, POSIX, seed);
        assert_eq!(&inode.data()[..4], b"head", "seed {seed}");
        lengths.insert(inode.data().len());
    }
    assert!(
        lengths.contains(&4) && lengths.contains(&2004) && lengths.len() > 5,
        "{lengths:?}"
    );
}

#[test]
fn sparse_extension_reads_as_zeros_and_needs_a_sync() {
    let lengths = |synced: bool| -> BTreeSet<usize> {
        let length = |seed| {
            let mut inode = Inode::default();
            inode.write(START, 0, b"head");
            let layer = inode.begin_sync(WHOLE_FILE);
            inode.complete_sync(layer);
            inode.resize_sparse(START, 1 << 40);
            assert_eq!(inode.read(2, 4), b"ad\0\0");
            if synced {
                let layer = inode.begin_sync(WHOLE_FILE);
                inode.complete_sync(layer);
            }
            cut_power(&mut inode, PowerLoss::Chance, POSIX, seed);
            inode.len()
        };
        (0..40).map(length).collect()
    };
    assert_eq!(lengths(false), [4, 1 << 40].into());
    assert_eq!(lengths(true), [1 << 40].into());
}

#[test]
fn atomic_sectors_are_kept_or_lost_but_never_torn() {
    let new_bytes = |seed| {
        let mut inode = Inode::default();
        inode.write(START, 0, &[1; 2 * SECTOR]);
        let layer = inode.begin_sync(WHOLE_FILE);
        inode.complete_sync(layer);
        inode.write(START, 0, &[2; 2 * SECTOR]);
        cut_power(&mut inode, PowerLoss::Torn, EXT4, seed);
        inode.data().iter().filter(|byte| **byte == 2).count()
    };
    let counts: BTreeSet<usize> = (0..60).map(new_bytes).collect();
    assert_eq!(counts, [0, SECTOR, 2 * SECTOR].into());
}

#[test]
fn sync_covers_only_earlier_writes() {
    let fates: std::collections::BTreeSet<u8> = (0..100)
        .map(|seed| {
            let mut inode = Inode::default();
            inode.write(START, 0, &[1]);
            let layer = inode.begin_sync(WHOLE_FILE);
            inode.write(START, 0, &[2]);
            inode.complete_sync(layer);
            cut_power(&mut inode, PowerLoss::Chance, POSIX, seed);
            inode.data()[0]
        })
        .collect();
    assert_eq!(fates.into_iter().collect::<Vec<_>>(), [1, 2]);
}

#[test]
fn an_unsynced_truncation_is_kept_or_lost_as_a_whole() {
    let lengths: std::collections::BTreeSet<usize> = (0..100)
        .map(|seed| {
            let mut inode = Inode::default();
            inode.write(START, 0, &[1; 5000]);
            let layer = inode.begin_sync(WHOLE_FILE);
            inode.complete_sync(layer);
            inode.truncate(START, 700);
            cut_power(&mut inode, PowerLoss::Chance, POSIX, seed);
            assert!(
                inode.data().iter().all(|b| *b == 1),
                "seed {seed}: the synced data has a hole"
            );
            inode.data().len()
        })
        .collect();
    assert_eq!(lengths.into_iter().collect::<Vec<_>>(), [700, 5000]);
}

#[test]
fn data_of_failed_sync_is_durable_only_after_rewrite() {
    let contents = |rewritten: Option<usize>| {
        let all = (0..60).map(|seed| {
            let mut inode = Inode::default();
            inode.write(START, 0, &[1; SECTOR]);
            let layer = inode.begin_sync(WHOLE_FILE);
            inode.complete_sync(layer);
            inode.write(START, 0, &[2; SECTOR]);
            let layer = inode.begin_sync(WHOLE_FILE);
            inode.fail_sync(layer, Aftermath::default());
            if let Some(offset) = rewritten {
                inode.write(START, offset, &[2; SECTOR]);
            }
            // This sync succeeds, but only writes dirty sectors. Without the rewrite there are
            // none.
            let layer = inode.begin_sync(WHOLE_FILE);
            inode.complete_sync(layer);
            assert_eq!(
                inode.data()[..SECTOR],
                [2; SECTOR],
                "the cache must still hold the new data"
            );
            cut_power(&mut inode, PowerLoss::Chance, POSIX, seed);
            inode.data()[0]
        });
        all.collect::<std::collections::BTreeSet<u8>>()
            .into_iter()
            .collect::<Vec<_>>()
    };
    assert_eq!(contents(None), [1, 2]);
    assert_eq!(contents(Some(0)), [2]);
    assert_eq!(contents(Some(BLOCK - SECTOR)), [2]);
    assert_eq!(contents(Some(BLOCK)), [1, 2]);
}

#[test]
fn misdirected_write_appears_after_power_loss_unless_rewritten() {
    for again in [false, true] {
        let mut inode = Inode::default();
        inode.write(START, 0, &[1; 4 * SECTOR]);
        let layer = inode.begin_sync(WHOLE_FILE);
        inode.complete_sync(layer);
        inode.write(START, SECTOR, &[2; SECTOR]);
        let layer = inode.begin_sync(WHOLE_FILE);
        assert!(inode.misdirect_sync(layer, 2));
        assert_eq!(
            inode.data()[SECTOR],
            2,
            "the cache must hide the misdirected write"
        );
        if again {
            inode.write(START, SECTOR, &[2; 3 * SECTOR]);
            let layer = inode.begin_sync(WHOLE_FILE);
            inode.complete_sync(layer);
            assert!(inode.is_clean());
        }
        cut_power(&mut inode, PowerLoss::Everything, POSIX, 1);
        let sectors: Vec<u8> = inode.data().chunks(SECTOR).map(|s| s[0]).collect();
        assert_eq!(sectors, if again { [1, 2, 2, 2] } else { [1, 1, 1, 2] });
    }
}

#[test]
fn a_power_loss_can_lose_or_tear_everything_that_was_not_synced() {
    for seed in 0..50 {
        let after = |mode| {
            let mut inode = Inode::default();
            inode.write(START, 0, &[1; 2 * SECTOR]);
            let layer = inode.begin_sync(WHOLE_FILE);
            inode.complete_sync(layer);
            inode.write(START, SECTOR, &[2; 3 * SECTOR]);
            cut_power(&mut inode, mode, POSIX, seed);
            inode.data().to_vec()
        };
        assert_eq!(after(PowerLoss::Everything), [1; 2 * SECTOR]);
        let torn = after(PowerLoss::Torn);
        assert!(
            torn[SECTOR..2 * SECTOR].is_sorted_by(|a, b| a >= b),
            "a torn sector must hold new bytes followed by old ones"
        );
    }
}

#[test]
fn flips_bits_in_nonzero_sectors_and_cuts_tail() {
    let mut inode = Inode::default();
    inode.truncate(START, 8 * SECTOR);
    inode.write(START, 3 * SECTOR, &[7; 100]);
    assert_eq!(inode.flip_bits(1, &mut stream(1, "disk")), 1);
    let flipped: Vec<usize> = (0..8 * SECTOR)
        .filter(|at| {
            inode.data()[*at]
                != if (3 * SECTOR..3 * SECTOR + 100).contains(at) {
                    7
                } else {
                    0
                }
        })
        .collect();
    assert!(
        flipped.len() == 1 && flipped[0] / SECTOR == 3,
        "expected one flip in the only non-zero sector, found {flipped:?}"
    );
    assert_eq!(
        (inode.cut_tail(SECTOR + 1), inode.data().len()),
        (SECTOR + 1, 7 * SECTOR - 1)
    );
    assert_eq!(inode.cut_tail(1 << 20), 7 * SECTOR - 1);
}

#[test]
fn only_a_journal_keeps_appends_in_order() {
    let outcomes = |guarantees| -> BTreeSet<(usize, bool)> {
        let outcome = |seed| {
            let mut inode = Inode::default();
            inode.write(START, 0, &[1; 100]);
            let head = inode.begin_sync(WHOLE_FILE);
            inode.complete_sync(head);
            inode.write(START, 100, &[2; 1000]);
            inode.write(START, 1100, &[3; 4000]);
            cut_power(&mut inode, PowerLoss::Chance, guarantees, seed);
            (inode.len(), inode.data().contains(&0))
        };
        (0..100).map(outcome).collect()
    };
    assert_eq!(
        outcomes(EXT4),
        [100, 1100, BLOCK, 5100].map(|len| (len, false)).into()
    );
    assert!(outcomes(POSIX).contains(&(5100, true)));
}

#[test]
fn lost_first_write_leaves_the_block_unwritten() {
    let new_bytes = |seed| {
        let mut inode = Inode::default();
        inode.resize_sparse(START, BLOCK);
        inode.write_back(SimTime::MAX);
        for mode in [PowerLoss::Everything, PowerLoss::Torn] {
            inode.write(START, 0, &[1; BLOCK]);
            cut_power(&mut inode, mode, EXT4, seed);
        }
        inode.data().iter().filter(|byte| **byte == 1).count()
    };
    assert_eq!(
        BTreeSet::from_iter((0..20).map(new_bytes)),
        [0, BLOCK].into()
    );
}

#[test]
fn stranded_block_is_repaired_only_by_truncation_or_eviction() {
    type Repair = fn(&mut Inode);
    let repairs: [(Repair, bool); 4] = [
        (|_| {}, false),
        (|inode| inode.truncate(START, 1), false),
        (|inode| inode.truncate(START, 0), true),
        (|inode| inode.evict(0..1), true),
    ];
    for (index, (repair, is_safe)) in repairs.into_iter().enumerate() {
        for guarantees in [EXT4, POSIX] {
            let mut inode = Inode::default();
            inode.write(START, 0, &[1; 100]);
            let sync = inode.begin_sync(WHOLE_FILE);
            let aftermath = Aftermath {
                strands_blocks: true,
                ..Aftermath::default()
            };
            inode.fail_sync(sync, aftermath);
            repair(&mut inode);
            inode.write(START, 0, &[2; 1000]);
            let sync = inode.begin_sync(WHOLE_FILE);
            inode.complete_sync(sync);
            cut_power(&mut inode, PowerLoss::Chance, guarantees, 1);
            let surviving = inode.data().iter().filter(|byte| **byte != 0).count();
            assert_eq!(surviving, if is_safe { 1000 } else { 0 }, "repair {index}");
        }
    }
}

/// A file that records every version of itself, and the oldest that each page may return to.
struct Oracle {
    versions: Vec<Vec<u8>>,
    oldest: [usize; 4],
}

impl Oracle {
    /// Applies one random operation to both files.
    fn step(
        &mut self,
        inode: &mut Inode,
        syncs: &mut Vec<(Coverage, Range<usize>, usize)>,
        rng: &mut SeededStream,
    ) {
        let step = self.versions.len();
        let (mut data, now) = (
            self.versions[step - 1].clone(),
            SimTime(step as u64 * 1_000_000_000),
        );
        let start = rng.below(3 * BLOCK as u64) as usize;
        let end = start + 1 + rng.below(2000) as usize;
        match rng.below(8) {
            0..3 => {
                data.resize(end.max(data.len()), 0);
                data[start..end].fill(step as u8);
                inode.write(now, start, &data[start..end]);
            }
            3 | 4 => {
                data.resize(start, 0);
                inode.resize_sparse(now, start);
                inode.limit_truncations();
            }
            5 => {
                let bytes = if rng.ratio(1, 3) {
                    WHOLE_FILE
                } else {
                    start..end
                };
                syncs.push((inode.begin_sync(bytes.clone()), bytes, step));
            }
            _ if syncs.is_empty() => inode.write_back(now - 2 * WRITEBACK_INTERVAL),
            _ => {
                let (coverage, bytes, began) = syncs.remove(0);
                if rng.ratio(1, 8) {
                    inode.fail_sync(coverage, Aftermath::default());
                    // Only a sync after a rewrite makes these pages durable.
                    syncs.clear();
                    inode.write(now, 0, &data);
                } else {
                    inode.complete_sync(coverage);
                    self.oldest[bytes.start / BLOCK..bytes.end.div_ceil(BLOCK).min(4)].fill(began);
                }
            }
        }
        assert!(inode.read(0, usize::MAX) == data && inode.allocated() <= data.len());
        self.versions.push(data);
    }
}

#[test]
fn every_byte_survives_in_a_version_since_its_last_sync() {
    for seed in 0..1500 {
        let (mut inode, mut syncs, rng) = (
            Inode::default(),
            Vec::new(),
            &mut stream(seed, "operations"),
        );
        let mut oracle = Oracle {
            versions: vec![Vec::new()],
            oldest: [0; 4],
        };
        for _ in 0..rng.below(40) {
            oracle.step(&mut inode, &mut syncs, rng);
        }
        let guarantees = *rng.pick(&[POSIX, EXT4]);
        let mut loss = Loss::new(PowerLoss::Chance, guarantees, stream(seed, "disk"));
        loss.now = SimTime(oracle.versions.len() as u64 * 1_000_000_000);
        inode.power_loss(&mut loss);
        let found = inode.read(0, usize::MAX);
        assert!(!inode.is_at_risk() && inode.allocated() <= found.len());
        for at in (0..4 * BLOCK).step_by(7) {
            let byte = |data: &Vec<u8>| data.get(at).copied().unwrap_or(0);
            let allowed = &oracle.versions[oracle.oldest[at / BLOCK]..];
            assert!(
                allowed.iter().any(|data| byte(data) == byte(&found)),
                "seed {seed}, byte {at}"
            );
        }
        let since_sync = &oracle.versions[*oracle.oldest.iter().min().unwrap()..];
        assert!(
            since_sync.iter().any(|data| data.len() <= found.len()),
            "seed {seed}"
        );
        assert!(
            since_sync.iter().any(|data| data.len() >= found.len()),
            "seed {seed}"
        );
    }
}
