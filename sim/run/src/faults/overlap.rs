//! Tracks overlapping faults on the same process, so that ending one fault reverts only its own
//! effect.

use squall_effect::{Effect, Party};
use squall_history::EffectResult;
use std::collections::{BTreeMap, BTreeSet};

/// Identifies one occurrence of a fault, or one hit of a failpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Firing(pub(crate) u64);

/// Returns the node or client whose process this effect stops, if any.
pub(crate) fn stopped_party(effect: &Effect) -> Option<Party> {
    match effect {
        Effect::Kill { node, .. } | Effect::Stop { node, .. } | Effect::Wipe { node } => {
            Some(Party::Node(*node))
        }
        Effect::EndClient { client, .. } => Some(Party::Client(*client)),
        _ => None,
    }
}

/// Returns the node or client whose process this effect starts, if any.
pub(crate) fn started_party(effect: &Effect) -> Option<Party> {
    match effect {
        Effect::Boot { node } => Some(Party::Node(*node)),
        Effect::StartClient { client } => Some(Party::Client(*client)),
        _ => None,
    }
}

/// Tracks which occurrences of faults are keeping each node or client down or paused, or have sent
/// it a termination signal.
#[derive(Default)]
pub(crate) struct Overlaps {
    /// The nodes and clients that are down, each with the occurrences of faults that stopped it and
    /// will restart it.
    down: BTreeMap<Party, BTreeSet<Firing>>,
    /// The paused processes, as (the fault occurrence that paused it, node or client, boot count).
    /// The boot count is needed because a pause does not carry over to a restarted process.
    paused: Vec<(Firing, Party, u32)>,
    /// The processes that were sent a termination signal, as (the fault occurrence that sent it,
    /// node, boot count). That fault kills the process if it is still running after the grace
    /// period.
    signalled: Vec<(Firing, Party, Option<u32>)>,
    /// The pending effects that would undo a disk fault that was never applied, because it would
    /// have damaged too many nodes. These effects must be skipped too.
    skipped: Vec<(Firing, Effect)>,
}

impl Overlaps {
    /// Records that `firing`, one occurrence of a fault, applied `effect`. `incarnation` is the
    /// boot count of the target's process, if the target had one. `boots` is true if the same fault
    /// restarts the target later.
    pub(crate) fn record(
        &mut self,
        firing: Firing,
        effect: &Effect,
        result: EffectResult,
        incarnation: Option<u32>,
        boots: bool,
    ) {
        if let (Some(party), EffectResult::Started, true) = (stopped_party(effect), result, boots) {
            self.down.entry(party).or_default().insert(firing);
        }
        match (effect, result) {
            (Effect::Pause { party }, EffectResult::Started) => self
                .paused
                .extend(incarnation.map(|boot| (firing, *party, boot))),
            (Effect::Stop { node, .. }, _) => {
                self.signalled
                    .push((firing, Party::Node(*node), incarnation))
            }
            (Effect::DegradeDisk { node, change }, EffectResult::Spared) => {
                self.skipped.push((
                    firing,
                    Effect::RestoreDisk {
                        node: *node,
                        change: change.clone(),
                    },
                ));
            }
            _ => {}
        }
    }

    /// Returns whether to apply `effect`. Returns false if the effect would end a fault that never
    /// started or is already over, or would start a process that another fault still keeps down.
    pub(crate) fn should_apply(
        &mut self,
        firing: Firing,
        effect: &Effect,
        incarnation: Option<u32>,
    ) -> bool {
        if let Some(party) = started_party(effect) {
            let Some(held) = self.down.get_mut(&party) else {
                return true;
            };
            held.remove(&firing);
            return held.is_empty();
        }
        match effect {
            Effect::Resume { party } => {
                let at = self
                    .paused
                    .iter()
                    .position(|(by, target_party, _)| (by, target_party) == (&firing, party));
                at.is_some_and(|at| Some(self.paused.swap_remove(at).2) == incarnation)
            }
            Effect::Kill { node, .. } => {
                let at = self.signalled.iter().position(|(by, target_party, _)| {
                    (*by, *target_party) == (firing, Party::Node(*node))
                });
                at.is_none_or(|at| {
                    self.signalled
                        .swap_remove(at)
                        .2
                        .is_some_and(|boot| Some(boot) == incarnation)
                })
            }
            Effect::RestoreDisk { .. } => {
                let at = self
                    .skipped
                    .iter()
                    .position(|(by, end)| *by == firing && end == effect);
                at.map(|at| self.skipped.swap_remove(at)).is_none()
            }
            _ => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_effect::{DiskChange, Signal};
    use squall_history::{ClientId, NodeId};

    const ONE: Firing = Firing(1);
    const TWO: Firing = Firing(2);
    const N1: NodeId = NodeId(1);
    const KILL: Effect = Effect::Kill {
        node: N1,
        power_loss: None,
    };
    const BOOT: Effect = Effect::Boot { node: N1 };
    const PAUSE: Effect = Effect::Pause {
        party: Party::Node(N1),
    };
    const RESUME: Effect = Effect::Resume {
        party: Party::Node(N1),
    };

    #[test]
    fn node_stays_down_until_last_fault_ends() {
        let mut overlaps = Overlaps::default();
        overlaps.record(ONE, &KILL, EffectResult::Started, Some(1), true);
        overlaps.record(TWO, &KILL, EffectResult::NoTarget, None, true);
        assert!(
            !overlaps.should_apply(TWO, &BOOT, None),
            "the first fault keeps the node down"
        );
        assert!(overlaps.should_apply(ONE, &BOOT, None));
        overlaps.record(ONE, &KILL, EffectResult::Started, Some(2), true);
        overlaps.record(
            TWO,
            &Effect::Wipe { node: N1 },
            EffectResult::Started,
            None,
            true,
        );
        assert!(!overlaps.should_apply(ONE, &BOOT, None));
        assert!(overlaps.should_apply(TWO, &BOOT, None));
    }

    #[test]
    fn client_stays_down_until_last_fault_ends() {
        let (mut overlaps, client) = (Overlaps::default(), ClientId(1));
        let (end, start) = (
            Effect::EndClient {
                client,
                power_loss: false,
            },
            Effect::StartClient { client },
        );
        overlaps.record(ONE, &end, EffectResult::Started, None, true);
        overlaps.record(TWO, &end, EffectResult::NoTarget, None, true);
        assert!(!overlaps.should_apply(TWO, &start, None));
        assert!(overlaps.should_apply(ONE, &start, None));
    }

    #[test]
    fn any_fault_may_boot_node_without_scheduled_restart() {
        let mut overlaps = Overlaps::default();
        overlaps.record(ONE, &KILL, EffectResult::Started, Some(1), false);
        assert!(overlaps.should_apply(TWO, &BOOT, None));
    }

    #[test]
    fn resume_applies_only_to_its_own_pause() {
        let mut overlaps = Overlaps::default();
        overlaps.record(ONE, &PAUSE, EffectResult::NoTarget, None, false);
        overlaps.record(TWO, &PAUSE, EffectResult::Started, Some(1), false);
        assert!(
            !overlaps.should_apply(ONE, &RESUME, Some(1)),
            "the pause never started"
        );
        assert!(overlaps.should_apply(TWO, &RESUME, Some(1)));
        overlaps.record(TWO, &PAUSE, EffectResult::Started, Some(1), false);
        assert!(
            !overlaps.should_apply(TWO, &RESUME, Some(2)),
            "the paused process is dead"
        );
        assert!(
            !overlaps.should_apply(TWO, &RESUME, Some(1)),
            "the pause is already over"
        );
    }

    #[test]
    fn signalled_process_is_killed_after_grace_unless_it_exited() {
        let mut overlaps = Overlaps::default();
        let stop = Effect::Stop {
            node: N1,
            signal: Signal::Terminate,
        };
        overlaps.record(ONE, &stop, EffectResult::Started, Some(1), true);
        assert!(
            overlaps.should_apply(ONE, &KILL, Some(1)),
            "the process is still running"
        );
        overlaps.record(ONE, &KILL, EffectResult::Started, Some(1), true);
        assert!(overlaps.should_apply(ONE, &BOOT, None));
        overlaps.record(ONE, &stop, EffectResult::Started, Some(2), false);
        assert!(
            !overlaps.should_apply(ONE, &KILL, Some(3)),
            "the process exited and was restarted"
        );
        overlaps.record(ONE, &stop, EffectResult::NoTarget, None, false);
        assert!(
            !overlaps.should_apply(ONE, &KILL, None),
            "the node was already down"
        );
        assert!(
            overlaps.should_apply(TWO, &KILL, Some(3)),
            "this kill belongs to another fault"
        );
    }

    #[test]
    fn spared_disk_fault_is_not_reverted() {
        let mut overlaps = Overlaps::default();
        let change = DiskChange::Full { free_space: 0 };
        let end = Effect::RestoreDisk {
            node: N1,
            change: change.clone(),
        };
        overlaps.record(
            ONE,
            &Effect::DegradeDisk { node: N1, change },
            EffectResult::Spared,
            Some(1),
            false,
        );
        assert!(overlaps.should_apply(TWO, &end, Some(1)));
        assert!(!overlaps.should_apply(ONE, &end, Some(1)));
        assert!(overlaps.should_apply(ONE, &end, Some(1)));
    }
}
