//! The `no-panic` checker: no node panics, or exits with a fatal error for no good reason.
//!
//! A node may exit because it cannot trust its disk or its log. This is correct if the disk was
//! damaged or returned errors, and a violation otherwise. The checker cannot detect a node that
//! should have exited but continued. Other checkers detect the consequences of that.

use crate::{Checker, Verdict, disk_errors::DiskErrors};
use squall_history::{Observation, View};

pub(crate) const CHECKER: Checker = Checker {
    name: "no-panic",
    client_side: false,
    prefix: true,
    about: "no node panics, and no node with a healthy disk exits with an error",
    applies: &|view| view.observations().next().is_some(),
    check: &check,
};

fn check(view: &View<'_>) -> Verdict {
    let mut disks = DiskErrors::default();
    for (at, node, observation) in view.observations() {
        disks.observe(node, observation);
        let (kind, summary) = match observation {
            Observation::Panicked { message } => ("panic", format!("{node} panicked: {message}")),
            Observation::Refused { why } if !disks.justifies_exit(node) => {
                ("refusal", format!("{node} exited with an error: {why}"))
            }
            _ => continue,
        };
        if let Some(verdict) = Verdict::invalid(kind, at, summary).unless_set_aside() {
            return verdict;
        }
    }
    Verdict::Valid
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{BootData, DiskHealth, Entry, EntryKind, NodeId, SimTime};

    fn verdict(all: &[(u32, Observation)]) -> &'static str {
        let history: Vec<Entry> = all
            .iter()
            .map(|(node, observation)| Entry {
                t: SimTime(1),
                what: EntryKind::Node {
                    node: NodeId(*node),
                    saw: observation.clone(),
                },
            })
            .collect();
        check(&View::new(&history)).as_str()
    }

    #[test]
    fn panic_and_fatal_exit_are_violations_but_stop_is_not() {
        for (observation, expect) in [
            (Observation::Stopped, "valid"),
            (
                Observation::Panicked {
                    message: "m".into(),
                },
                "invalid",
            ),
            (Observation::Refused { why: "w".into() }, "invalid"),
        ] {
            assert_eq!(verdict(&[(1, observation)]), expect);
        }
    }

    #[test]
    fn disk_fault_justifies_fatal_exit() {
        let refused = || Observation::Refused { why: "w".into() };
        let disk = |disk| Observation::Disk { disk };
        let boot = || Observation::Booted {
            incarnation: 2,
            data: BootData::Kept,
        };
        for (all, expect) in [
            (
                vec![(1, disk(DiskHealth::Damaged)), (1, boot()), (1, refused())],
                "valid",
            ),
            (
                vec![(2, disk(DiskHealth::Damaged)), (1, refused())],
                "invalid",
            ),
            (
                vec![(1, disk(DiskHealth::Failing)), (1, refused())],
                "valid",
            ),
            (
                vec![
                    (1, disk(DiskHealth::Failing)),
                    (1, disk(DiskHealth::Sound)),
                    (1, refused()),
                ],
                "valid",
            ),
            (
                vec![(1, disk(DiskHealth::Failing)), (1, boot()), (1, refused())],
                "valid",
            ),
            (
                vec![
                    (1, disk(DiskHealth::Failing)),
                    (1, disk(DiskHealth::Sound)),
                    (1, boot()),
                    (1, refused()),
                ],
                "invalid",
            ),
            (
                vec![
                    (1, disk(DiskHealth::Damaged)),
                    (
                        1,
                        Observation::Panicked {
                            message: "m".into(),
                        },
                    ),
                ],
                "invalid",
            ),
        ] {
            assert_eq!(verdict(&all), expect, "{all:?}");
        }
    }
}
