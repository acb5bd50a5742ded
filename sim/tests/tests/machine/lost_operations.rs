//! Tests that the machine reports exactly the file operations that a power loss undid.

use crate::support::{n, on_machine, run_on};
use squall_effect::{DiskAccess, DiskChange, Errno, PowerLoss, Probability};
use squall_env::{Disk, File, OpenMode};
use squall_history::{LossCause, NodeId};
use squall_machine::{FileContents, FileView, SimDisk, SimFile, Volume};
use std::collections::BTreeSet;

async fn open() -> SimFile {
    let disk = SimDisk::current();
    _ = disk.install_file("log", &[9; 800]);
    disk.open("log", OpenMode::Existing).await.unwrap()
}

#[test]
fn a_write_is_reported_as_lost_or_torn_according_to_its_surviving_bytes() {
    const WRITES: [(u64, u8); 2] = [(100, 1), (700, 2)];
    let mut outcomes = BTreeSet::new();
    for seed in 0..80 {
        let (files, lost) = on_machine(seed, |machine| async move {
            run_on(&machine, 1, || async {
                for (offset, byte) in WRITES {
                    open()
                        .await
                        .write_at(offset, vec![byte; 600])
                        .await
                        .unwrap();
                }
            })
            .await;
            machine.end_process(n(&machine, 1), true);
            let files = machine.copy_files(n(&machine, 1), Volume::Disk, FileView::Current);
            (files, machine.take_lost_operations(NodeId(1)))
        });
        let FileContents::Data(data, _) = &files[0].contents else {
            panic!("{files:?}")
        };
        for (offset, byte) in WRITES {
            let left = data.iter().filter(|it| **it == byte).count();
            let is_torn = lost
                .iter()
                .find(|it| it.offset == Some(offset))
                .map(|it| it.torn);
            assert_eq!(is_torn, (left < 600).then_some(left > 0), "seed {seed}");
            outcomes.insert(is_torn);
        }
    }
    assert_eq!(outcomes.len(), 3);
}

#[test]
fn each_lost_write_has_its_cause() {
    let lost = on_machine(0, |machine| async move {
        let host = n(&machine, 1);
        let fault = DiskChange::Errors {
            on: vec![DiskAccess::Sync],
            errno: Errno::Eio,
            rate: Probability {
                numerator: 1,
                denominator: 1,
            },
        };
        // The later appends must not rewrite the page whose sync fails.
        run_on(&machine, 1, || async {
            let file = open().await;
            file.append(vec![6; 4000]).await.unwrap();
            file.sync_data().await.unwrap();
        })
        .await;
        machine.end_process(host, false);
        machine.add_disk_fault(host, fault.clone());
        run_on(&machine, 1, || async {
            let file = open().await;
            file.write_at(0, vec![1; 10]).await.unwrap();
            file.sync_data().await.unwrap_err();
        })
        .await;
        machine.remove_disk_fault(host, &fault);
        machine.end_process(host, false);
        run_on(&machine, 1, || async {
            let file = open().await;
            file.append(vec![2; 200]).await.unwrap();
            file.sync_data().await.unwrap();
            file.append(vec![3; 10]).await.unwrap();
            let sync = file.start_sync().unwrap();
            for _ in 0..2000 {
                file.append(vec![4; 2]).await.unwrap();
            }
            // The process dies inside this sync, so it never makes the last write.
            sync.finish().unwrap();
            file.append(vec![5; 10]).await.unwrap();
        })
        .await;
        machine.end(host, Some(PowerLoss::Everything));
        machine.take_lost_operations(NodeId(1))
    });
    let found = lost
        .iter()
        .map(|it| (it.cause, it.offset.unwrap(), it.length.unwrap(), it.count));
    assert_eq!(
        Vec::from_iter(found),
        [
            (LossCause::SyncFailed, 0, 10, 1),
            (LossCause::NotSynced, 5010, 2, 1),
            (LossCause::NotSynced, 5012, 3998, 1999),
            (LossCause::SyncIncomplete, 5000, 10, 1),
        ]
    );
}
