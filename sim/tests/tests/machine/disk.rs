//! Tests the guarantees of the simulated disk. The outcomes for individual sectors are tested in
//! `squall-machine`.

use crate::support::{n, on_machine, run_on, sleep};
use squall_effect::{Damage, DiskAccess, DiskChange, Errno, PowerLoss, Probability, Span};
use squall_env::{Disk, File, OpenMode};
use squall_history::{FileLoss, Observation};
use squall_machine::{Machine, MachineConfig, ObservationLog, SimDisk};
use std::{collections::BTreeSet, sync::Arc, time::Duration};

async fn names_after_power_loss(machine: &Arc<Machine>) -> Vec<String> {
    machine.end_process(n(machine, 1), true);
    let names = run_on(machine, 1, || async {
        SimDisk::current().list("").await.unwrap()
    })
    .await;
    machine.end_process(n(machine, 1), false);
    names
}

#[test]
fn rename_is_atomic_and_durable_only_after_sync_dir() {
    for synced in [false, true] {
        let mut outcomes = BTreeSet::new();
        for seed in 0..40 {
            outcomes.insert(on_machine(seed, move |machine| async move {
                run_on(&machine, 1, move || async move {
                    let disk = SimDisk::current();
                    let file = disk.open("new", OpenMode::New).await.unwrap();
                    file.append(b"x".to_vec()).await.unwrap();
                    file.sync_data().await.unwrap();
                    disk.sync_dir("").await.unwrap();
                    disk.rename("new", "final").await.unwrap();
                    if synced {
                        disk.sync_dir("").await.unwrap();
                    }
                })
                .await;
                names_after_power_loss(&machine).await.join(",")
            }));
        }
        let expect: &[&str] = if synced {
            &["final"]
        } else {
            &["final", "new"]
        };
        assert_eq!(
            outcomes.iter().map(String::as_str).collect::<Vec<_>>(),
            expect,
            "exactly one of the names must survive"
        );
    }
}

#[test]
fn syncing_the_target_directory_persists_a_rename_across_directories() {
    for seed in 0..20 {
        let syncs_source = seed % 2 == 0;
        on_machine(seed, move |machine| async move {
            run_on(&machine, 1, move || async move {
                let disk = SimDisk::current();
                disk.create_dir("a").await.unwrap();
                disk.create_dir("b").await.unwrap();
                let file = disk.open("a/x", OpenMode::New).await.unwrap();
                file.append(b"kept".to_vec()).await.unwrap();
                file.sync_data().await.unwrap();
                disk.rename("a/x", "b/y").await.unwrap();
                disk.sync_dir("b").await.unwrap();
                if syncs_source {
                    disk.sync_dir("a").await.unwrap();
                }
            })
            .await;
            machine.end_process(n(&machine, 1), true);
            let found = run_on(&machine, 1, || async {
                let disk = SimDisk::current();
                let file = disk.open("b/y", OpenMode::Existing).await.unwrap();
                (
                    disk.list("a").await.unwrap(),
                    file.read_at(0, 9).await.unwrap(),
                )
            })
            .await;
            assert_eq!(found.1, b"kept", "seed {seed}");
            assert!(found.0.is_empty() || !syncs_source, "seed {seed}");
        });
    }
}

#[test]
fn a_new_file_may_be_missing_until_its_directory_is_synced() {
    let found: BTreeSet<usize> = (0..40)
        .map(|seed| {
            on_machine(seed, |machine| async move {
                run_on(&machine, 1, || async {
                    let file = SimDisk::current().open("wal", OpenMode::New).await.unwrap();
                    file.append(b"x".to_vec()).await.unwrap();
                    file.sync_data().await.unwrap();
                })
                .await;
                names_after_power_loss(&machine).await.len()
            })
        })
        .collect();
    assert_eq!(found.into_iter().collect::<Vec<_>>(), [0, 1]);
}

#[test]
fn unsynced_data_survives_a_kill_but_not_always_a_power_loss() {
    let mut survived = BTreeSet::new();
    for seed in 0..40 {
        survived.insert(on_machine(seed, |machine| async move {
            machine.boot(n(&machine, 1), |_| async {
                let disk = SimDisk::current();
                let file = disk.open("f", OpenMode::New).await.unwrap();
                disk.sync_dir("").await.unwrap();
                file.append(b"unsynced".to_vec()).await.unwrap();
                let _interrupted = file.sync_data().await;
                std::future::pending().await
            });
            sleep(&machine, 3).await;
            machine.end_process(n(&machine, 1), false);
            let read = || async {
                let file = SimDisk::current()
                    .open("f", OpenMode::Existing)
                    .await
                    .unwrap();
                file.read_at(0, 100).await.unwrap()
            };
            assert_eq!(
                run_on(&machine, 1, read).await,
                b"unsynced",
                "the page cache outlives the process"
            );
            machine.end_process(n(&machine, 1), true);
            run_on(&machine, 1, read).await
        }));
    }
    assert!(
        survived.contains(b"unsynced".as_slice())
            && survived.contains([].as_slice())
            && survived.len() > 2,
        "{survived:?}"
    );
}

#[test]
fn concurrent_syncs_run_sequentially() {
    on_machine(1, |machine| async move {
        let m = machine.clone();
        let took = run_on(&machine, 1, move || async move {
            let disk = SimDisk::current();
            let (a, b) = (
                disk.open("a", OpenMode::New).await.unwrap(),
                disk.open("b", OpenMode::New).await.unwrap(),
            );
            let start = m.now();
            let (first, second) = futures_util::join!(a.sync_data(), b.sync_data());
            first.and(second).unwrap();
            m.now().since(start).as_micros()
        })
        .await;
        assert!((4000..4010).contains(&took), "{took} us");
    });
}

#[test]
fn slow_disk_delays_syncs_until_it_is_healed() {
    on_machine(3, |machine| async move {
        let m = machine.clone();
        let took = run_on(&machine, 1, move || async move {
            let file = SimDisk::current().open("f", OpenMode::New).await.unwrap();
            let mut took = Vec::new();
            for round in 0..4 {
                match round {
                    1 => m.add_disk_fault(
                        n(&m, 1),
                        DiskChange::Slow(Span {
                            min: Duration::from_millis(50),
                            max: Duration::from_millis(60),
                        }),
                    ),
                    2 => m.add_disk_fault(
                        n(&m, 1),
                        DiskChange::Slow(Span::fixed(Duration::from_millis(100))),
                    ),
                    3 => m.clear_disk_faults(n(&m, 1)),
                    _ => {}
                }
                file.append(b"x".to_vec()).await.unwrap();
                let start = m.now();
                file.sync_data().await.unwrap();
                took.push(m.now().since(start).as_millis());
            }
            took
        })
        .await;
        assert!(took[0] < 30 && took[3] < 30, "{took:?}");
        assert!(
            (50..90).contains(&took[1]) && (150..190).contains(&took[2]),
            "the delays of two faults must add up: {took:?}"
        );
    });
}

#[test]
fn a_single_error_fails_only_one_operation() {
    on_machine(5, |machine| async move {
        let m = machine.clone();
        let results = run_on(&machine, 1, move || async move {
            let file = SimDisk::current().open("f", OpenMode::New).await.unwrap();
            let (on, errno) = (vec![DiskAccess::Write], Errno::Eio);
            m.add_disk_fault(
                n(&m, 1),
                DiskChange::SingleError {
                    on,
                    errno,
                    rate: ALWAYS,
                },
            );
            let mut results = Vec::new();
            for _ in 0..3 {
                results.push(file.append(vec![1; 600]).await.is_ok());
            }
            results
        })
        .await;
        assert_eq!(results, [false, true, true]);
    });
}

/// Starts three syncs while the disk is slow and failing, and then heals some or all of the faults.
#[test]
fn healing_a_disk_fault_also_affects_pending_syncs() {
    let slow = DiskChange::Slow(Span::fixed(Duration::from_secs(15)));
    let errors = DiskChange::Errors {
        on: vec![DiskAccess::Sync],
        errno: Errno::Eio,
        rate: ALWAYS,
    };
    // Each case has the faults to heal (`None` heals all), the number of syncs that fail, and the
    // time limit in milliseconds.
    for (healed, failed, within) in [
        (vec![Some(&slow), Some(&errors)], 0, 1_100),
        (vec![None], 0, 1_100),
        (vec![Some(&slow)], 3, 1_100),
        (vec![Some(&errors)], 0, 46_000),
        (vec![], 3, 46_000),
    ] {
        let (slow, errors, healed) = (
            slow.clone(),
            errors.clone(),
            healed.into_iter().map(|m| m.cloned()).collect::<Vec<_>>(),
        );
        on_machine(5, move |machine| async move {
            let m = machine.clone();
            let syncs = run_on(&machine, 1, move || async move {
                let file = SimDisk::current().open("f", OpenMode::New).await.unwrap();
                file.append(vec![1; 600]).await.unwrap();
                m.add_disk_fault(n(&m, 1), slow);
                m.add_disk_fault(n(&m, 1), errors);
                let start = m.now();
                let heal = async {
                    m.sleep_until(start + Duration::from_secs(1)).await;
                    for change in healed {
                        change.map_or_else(
                            || m.clear_disk_faults(n(&m, 1)),
                            |change| m.remove_disk_fault(n(&m, 1), &change),
                        );
                    }
                };
                let (a, b, c, ()) =
                    futures_util::join!(file.sync_data(), file.sync_data(), file.sync_data(), heal);
                (
                    [a, b, c].iter().filter(|r| r.is_err()).count(),
                    m.now().since(start).as_millis(),
                )
            });
            let (fails, took) = syncs.await;
            assert_eq!(fails, failed, "{took} ms");
            assert!(
                took <= within && took >= if within > 2_000 { 45_000 } else { 1_000 },
                "{took} ms"
            );
        });
    }
}

const ALWAYS: Probability = Probability {
    numerator: 100,
    denominator: 100,
};

#[test]
fn full_disk_rejects_only_writes_that_need_more_space() {
    on_machine(4, |machine| async move {
        let m = machine.clone();
        run_on(&machine, 1, move || async move {
            let disk = SimDisk::current();
            let reserved = disk.open("reserved", OpenMode::New).await.unwrap();
            reserved.allocate(1000).await.unwrap();
            disk.open("old", OpenMode::New)
                .await
                .unwrap()
                .append(vec![1; 300])
                .await
                .unwrap();
            let full = DiskChange::Full { free_space: 100 };
            m.add_disk_fault(n(&m, 1), full.clone());
            let file = disk.open("new", OpenMode::New).await.unwrap();
            let full_error = |e: std::io::Error| (e.kind(), e.raw_os_error());
            let no_space = Err((std::io::ErrorKind::StorageFull, Some(28)));
            assert_eq!(
                file.append(vec![1; 101]).await.map_err(full_error),
                no_space
            );
            assert_eq!(file.append(vec![1; 100]).await.map_err(full_error), Ok(0));
            assert_eq!(
                file.write_at(50, vec![2; 51]).await.map_err(full_error),
                no_space.map(drop)
            );
            reserved.write_at(0, vec![3; 1000]).await.unwrap();
            assert_eq!(
                file.allocate(101).await.map_err(full_error),
                Err((std::io::ErrorKind::StorageFull, Some(28)))
            );
            // Removing a file frees its space for other files.
            disk.remove("old").await.unwrap();
            file.allocate(400).await.unwrap();
            m.remove_disk_fault(n(&m, 1), &full);
            file.append(vec![1; 10_000]).await.unwrap();
            file.sync_data().await.unwrap();
        })
        .await;
    });
}

#[test]
fn a_failing_sync_that_outlives_its_process_does_not_fail_the_next_one() {
    on_machine(0, |machine| async move {
        let m = machine.clone();
        run_on(&machine, 1, move || async move {
            let file = SimDisk::current().open("f", OpenMode::New).await.unwrap();
            file.append(vec![1]).await.unwrap();
            let error = DiskChange::SingleError {
                on: vec![DiskAccess::Sync],
                errno: Errno::Eio,
                rate: ALWAYS,
            };
            m.add_disk_fault(n(&m, 1), error);
            let mut sync = Box::pin(file.sync_data());
            let mut context = std::task::Context::from_waker(std::task::Waker::noop());
            assert!(sync.as_mut().poll(&mut context).is_pending());
        })
        .await;
        machine.end_process(n(&machine, 1), false);
        run_on(&machine, 1, || async {
            let disk = SimDisk::current();
            let file = disk.open("f", OpenMode::Existing).await.unwrap();
            file.append(vec![2]).await.unwrap();
            file.sync_data().await.unwrap();
        })
        .await;
    });
}

#[test]
fn selected_operations_fail_and_a_failed_sync_makes_nothing_durable() {
    let mut survived = BTreeSet::new();
    for seed in 0..40 {
        survived.insert(on_machine(seed, |machine| async move {
            let m = machine.clone();
            run_on(&machine, 1, move || async move {
                let disk = SimDisk::current();
                let file = disk.open("f", OpenMode::New).await.unwrap();
                disk.sync_dir("").await.unwrap();
                // Only the first of the two pages is written again.
                file.append(vec![1; 4700]).await.unwrap();
                let errors = |on: &[DiskAccess]| DiskChange::Errors {
                    on: on.to_vec(),
                    errno: Errno::Eio,
                    rate: ALWAYS,
                };
                for (on, fails) in [
                    (&[DiskAccess::Sync][..], [false, false, true]),
                    (&[DiskAccess::Read], [true, false, false]),
                    (&[DiskAccess::Write, DiskAccess::Sync], [false, true, true]),
                ] {
                    m.add_disk_fault(n(&m, 1), errors(on));
                    let read = file.read_at(0, 1).await.is_err();
                    let written = file.write_at(0, vec![1]).await.is_err();
                    let synced = file.sync_data().await.err().map(|e| e.raw_os_error());
                    assert_eq!(
                        ([read, written, synced.is_some()], synced),
                        (fails, fails[2].then_some(Some(5))),
                        "{on:?}"
                    );
                    m.clear_disk_faults(n(&m, 1));
                }
                // The failed sync marked the pages as clean, so this one writes only what changed
                // since.
                file.sync_data().await.unwrap();
            })
            .await;
            machine.end_process(n(&machine, 1), true);
            let file = run_on(&machine, 1, || async {
                let file = SimDisk::current()
                    .open("f", OpenMode::Existing)
                    .await
                    .unwrap();
                file.read_at(0, 5000).await.unwrap()
            })
            .await;
            file.len()
        }));
    }
    assert!(
        survived.contains(&4700) && survived.len() > 1,
        "the data must survive with some seeds but not all, despite the later sync: {survived:?}"
    );
}

#[test]
fn damage_affects_only_matching_files_and_a_wipe_empties_the_disk() {
    on_machine(5, |machine| async move {
        run_on(&machine, 1, || async {
            let disk = SimDisk::current();
            for name in ["a/x", "b/x", "a/d/x"] {
                let dir = &name[..name.len() - 2];
                disk.create_dir(dir).await.unwrap();
                let file = disk.open(name, OpenMode::New).await.unwrap();
                file.append(vec![7; 2000]).await.unwrap();
                file.sync_data().await.unwrap();
                disk.sync_dir(dir).await.unwrap();
            }
        })
        .await;
        let host = n(&machine, 1);
        machine.end(host, Some(PowerLoss::Everything));
        let only = |files: &str| Some(files.to_string());
        assert!(
            machine
                .damage_disk(
                    host,
                    &Damage::Flip {
                        files: only("b/"),
                        bits: 1
                    }
                )
                .unwrap()
                .contains("b/x")
        );
        assert!(
            machine
                .damage_disk(
                    host,
                    &Damage::Cut {
                        files: only("a/x"),
                        bytes: 100
                    }
                )
                .unwrap()
                .contains("a/x")
        );
        let within = machine.damage_disk(
            host,
            &Damage::Cut {
                files: only("d/"),
                bytes: 100,
            },
        );
        assert!(
            within.unwrap().contains("a/d/x"),
            "the pattern must also match in a subdirectory"
        );
        assert_eq!(
            machine.damage_disk(
                host,
                &Damage::Cut {
                    files: only("c/"),
                    bytes: 100
                }
            ),
            None
        );
        let read = |name: &'static str| {
            run_on(&machine, 1, move || async move {
                SimDisk::current()
                    .open(name, OpenMode::Existing)
                    .await
                    .unwrap()
                    .read_at(0, 5000)
                    .await
                    .unwrap()
            })
        };
        let (a, b) = (read("a/x").await, {
            machine.end_process(host, false);
            read("b/x").await
        });
        assert!(
            (1900..2000).contains(&a.len()) && a.iter().all(|byte| *byte == 7),
            "{}",
            a.len()
        );
        assert_eq!(b.iter().map(|byte| (byte ^ 7).count_ones()).sum::<u32>(), 1);
        machine.end(host, Some(PowerLoss::Chance));
        machine.wipe_disk(host);
        assert!(machine.was_wiped(host));
        let gone = run_on(&machine, 1, || async {
            SimDisk::current().list("a").await.is_err()
        })
        .await;
        assert!(gone);
    });
}

#[test]
fn power_loss_reports_lost_data_per_file() {
    let seen = Arc::new(ObservationLog::default());
    let body = |machine: Arc<Machine>| async move {
        run_on(&machine, 1, || async {
            let disk = SimDisk::current();
            let kept = disk.open("kept", OpenMode::New).await.unwrap();
            kept.append(vec![1; 700]).await.unwrap();
            kept.sync_data().await.unwrap();
            disk.sync_dir("").await.unwrap();
            kept.append(vec![2; 100]).await.unwrap();
            disk.open("new", OpenMode::New).await.unwrap();
        })
        .await;
        machine.end(n(&machine, 1), Some(PowerLoss::Everything));
        machine.end(n(&machine, 1), Some(PowerLoss::Everything));
    };
    Machine::run_watched(MachineConfig::minimal(1), seen.clone(), body)
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    let lost: Vec<_> = seen
        .all()
        .into_iter()
        .filter_map(|(.., observation)| {
            if let Observation::Lost { files } = observation {
                Some(files)
            } else {
                None
            }
        })
        .collect();
    assert_eq!(
        lost,
        [[
            ("kept".to_string(), FileLoss::From(700)),
            ("new".to_string(), FileLoss::Gone)
        ]
        .into()]
    );
}
