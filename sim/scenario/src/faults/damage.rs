//! Faults that lose or damage data on disk.
//!
//! `lose-unsynced` and `torn-write` are worst-case power losses, which a correct disk is allowed to
//! produce. `bitflip`, `truncate` and `wipe` destroy durable data, so they are limited to a
//! minority of the nodes unless the scenario has `allow_data_loss: true`.

use super::{
    Aim, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, PlannedFacts, Reduce,
    Requirement, effects_for_each,
    kill::{Kill, kill_effect},
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Damage, Effect, PowerLoss},
    language::arguments,
    target::{NodeTarget, PlannedTarget, Target},
    values::{Bytes, Number, PathPrefix, Span},
};
use squall_history::{NodeId, SeededStream};
use std::time::Duration;

arguments! {
    /// Cuts the power, and discards all data that was not synced.
    pub(crate) struct LoseUnsynced => PlannedLoseUnsynced, "a disk fault" {
        /// the nodes that lose power
        target: NodeTarget,
        /// whether creations, renames and removals survive, so that only the data of files is lost
        keep_names: bool = false,
        /// the delay before the nodes restart. If omitted, they stay down until the heal
        restart_after: Option<Span>,
    }
}

arguments! {
    /// Cuts the power, and tears every sector that was not synced, so that only the start of the
    /// sector has the new data.
    pub(crate) struct TornWrite => PlannedTornWrite, "a disk fault" {
        /// the nodes that lose power
        target: NodeTarget,
        /// the delay before the nodes restart. If omitted, they stay down until the heal
        restart_after: Option<Span>,
    }
}

arguments! {
    /// Flips bits in the written part of a file, simulating bit rot.
    pub(crate) struct BitFlip => PlannedBitFlip, "a disk fault" {
        /// the nodes whose disks are damaged
        target: NodeTarget,
        /// the files that may be damaged, such as `wal` or `snap`. If omitted, any file
        files: Option<PathPrefix>,
        /// the number of bits to flip
        bits: Number<1, 1_000_000> = Number(1),
        /// if given, the nodes lose power before the damage and restart after this delay. If
        /// omitted, they keep running and find the damage at their next restart
        restart_after: Option<Span>,
    }
}

arguments! {
    /// Permanently removes the end of a file.
    pub(crate) struct Truncate => PlannedTruncate, "a disk fault" {
        /// the nodes whose disks are damaged
        target: NodeTarget,
        /// the files that may be damaged, such as `wal` or `snap`. If omitted, any file
        files: Option<PathPrefix>,
        /// the maximum amount to remove. The actual amount is drawn when the fault fires
        bytes: Bytes = DEFAULT_TRUNCATION,
        /// if given, the nodes lose power before the damage and restart after this delay. If
        /// omitted, they keep running and find the damage at their next restart
        restart_after: Option<Span>,
    }
}

arguments! {
    /// Cuts the power and replaces the disk with an empty one. The node restarts as an existing
    /// member. A voter of the built-in cluster then exits with an error, because it has lost its
    /// votes. Use `replace` to put an empty node in its place.
    pub(crate) struct Wipe => PlannedWipe, "a disk fault" {
        /// the nodes whose disks are replaced
        target: NodeTarget,
        /// the delay before the nodes restart. If omitted, they stay down until the heal
        restart_after: Option<Span>,
    }
}

/// The default for the `bytes` argument of `truncate`.
const DEFAULT_TRUNCATION: Bytes = Bytes(4 << 10);

/// The range of restart delays of randomly generated (swarm) faults.
const RESTART_AFTER: Option<Span> = Some(Span::millis(0, 2_000));

/// The possible targets of a randomly generated (swarm) power loss.
const POWER_LOSS_TARGETS: [Target; 5] = [
    Target::One,
    Target::LEADER,
    Target::Minority,
    Target::Majority,
    Target::All,
];

/// Picks the target nodes and the files for a randomly generated (swarm) `bitflip` or `truncate`
/// fault.
fn draw_damage_target(rng: &mut SeededStream) -> (NodeTarget, Option<PathPrefix>) {
    let target = rng
        .pick(&[Target::One, Target::LEADER, Target::OneFollower])
        .clone();
    (
        NodeTarget(target),
        rng.pick(&[None, Some("wal"), Some("snap")])
            .map(|files| PathPrefix(files.to_string())),
    )
}

impl Kind for LoseUnsynced {
    const NAME: &'static str = "disk-lose-unsynced";
    const INFO: KindInfo = KindInfo {
        includes: &[Kill::NAME],
        ..KindInfo::new(
            Family::Disk,
            Aim::CRASH,
            "disk: { lose-unsynced: { target: all, restart_after: 500ms } }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            need: Some(super::need::POWER_LOSS),
            ..FaultFacts::default()
        }
    }
}

impl Draw for LoseUnsynced {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        LoseUnsynced {
            target: NodeTarget(rng.pick(&POWER_LOSS_TARGETS).clone()),
            keep_names: false,
            restart_after: RESTART_AFTER,
        }
    }
}

impl Reduce for LoseUnsynced {
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        Some(super::kill::plain(&self.target.0, self.restart_after))
    }
}

impl Kind for TornWrite {
    const NAME: &'static str = "disk-torn-write";
    const INFO: KindInfo = KindInfo {
        includes: &[Kill::NAME],
        ..KindInfo::new(
            Family::Disk,
            Aim::CRASH.weights([6, 6, 16]),
            "disk: { torn-write: { target: minority, restart_after: 500ms } }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            need: Some(super::need::POWER_LOSS),
            ..FaultFacts::default()
        }
    }
}

impl Draw for TornWrite {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        TornWrite {
            target: NodeTarget(rng.pick(&POWER_LOSS_TARGETS).clone()),
            restart_after: RESTART_AFTER,
        }
    }
}

impl Reduce for TornWrite {
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        Some(super::kill::plain(&self.target.0, self.restart_after))
    }
}

impl Kind for BitFlip {
    const NAME: &'static str = "disk-bitflip";
    const INFO: KindInfo = KindInfo {
        destroys: true,
        includes: &[Kill::NAME],
        ..KindInfo::new(
            Family::Disk,
            Aim::DATA_LOSS,
            "disk: { bitflip: { target: one, files: wal, bits: 2, restart_after: 500ms } }",
        )
    };
}

impl Draw for BitFlip {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let (target, files) = draw_damage_target(rng);
        BitFlip {
            target,
            files,
            bits: Number(*rng.pick(&[1, 1, 8, 100])),
            restart_after: RESTART_AFTER,
        }
    }
}

impl Reduce for BitFlip {
    /// The damage may matter only because of the power loss that precedes it.
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        Some(super::kill::with_power_loss(
            &self.target.0,
            Some(self.restart_after?),
        ))
    }
}

impl Kind for Truncate {
    const NAME: &'static str = "disk-truncate";
    const INFO: KindInfo = KindInfo {
        destroys: true,
        includes: &[Kill::NAME],
        ..KindInfo::new(
            Family::Disk,
            Aim::DATA_LOSS,
            "disk: { truncate: { target: one, files: wal, bytes: 4KiB, restart_after: 500ms } }",
        )
    };
}

impl Draw for Truncate {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let (target, files) = draw_damage_target(rng);
        Truncate {
            target,
            files,
            bytes: *rng.pick(&[Bytes(64), DEFAULT_TRUNCATION, Bytes(64 << 10)]),
            restart_after: RESTART_AFTER,
        }
    }
}

impl Reduce for Truncate {
    /// The damage may matter only because of the power loss that precedes it.
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        Some(super::kill::with_power_loss(
            &self.target.0,
            Some(self.restart_after?),
        ))
    }
}

impl Kind for Wipe {
    const NAME: &'static str = "wipe";
    const INFO: KindInfo = KindInfo {
        destroys: true,
        includes: &[Kill::NAME],
        requires: &[
            Requirement::MemberChanges,
            Requirement::Joining,
            Requirement::EmptyRestart,
        ],
        ..KindInfo::new(
            Family::Process,
            Aim::DATA_LOSS.on_subset(),
            "wipe: { target: one, restart_after: 1s }",
        )
    };
}

impl Draw for Wipe {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Wipe {
            target: NodeTarget(rng.pick(&[Target::One, Target::LEADER]).clone()),
            restart_after: RESTART_AFTER,
        }
    }
}

impl Reduce for Wipe {
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        Some(super::kill::with_power_loss(
            &self.target.0,
            self.restart_after,
        ))
    }
}

/// Returns the effects for each target node: first `now(node)`, without delay, and then a restart
/// after `restart_after` if that is given.
fn apply_then_restart(
    target: &PlannedTarget,
    view: &ClusterView,
    restart_after: Option<Duration>,
    now: impl Fn(NodeId) -> Vec<Effect>,
) -> Vec<(Duration, Effect)> {
    effects_for_each(target.nodes(view), |node| {
        let boot = restart_after.map(|after| (after, Effect::Boot { node }));
        now(node)
            .into_iter()
            .map(|effect| (Duration::ZERO, effect))
            .chain(boot)
            .collect()
    })
}

/// Returns the effect that damages a node's disk, preceded by a power loss if the node is to
/// restart.
fn damage(node: NodeId, restart_after: Option<Duration>, damage: Damage) -> Vec<Effect> {
    restart_after
        .map(|_| kill_effect(node, true))
        .into_iter()
        .chain([Effect::Damage { node, damage }])
        .collect()
}

impl PlannedEffects for PlannedLoseUnsynced {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let lost = |node| {
            vec![Effect::Kill {
                node,
                power_loss: Some(PowerLoss::Everything),
            }]
        };
        apply_then_restart(&self.target, view, self.restart_after, lost)
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            keeps_names: self.keep_names,
            ..PlannedFacts::default()
        }
    }
}

impl PlannedEffects for PlannedTornWrite {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let torn = |node| {
            vec![Effect::Kill {
                node,
                power_loss: Some(PowerLoss::Torn),
            }]
        };
        apply_then_restart(&self.target, view, self.restart_after, torn)
    }
}

impl PlannedEffects for PlannedBitFlip {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let files = self.files.as_ref().map(|files| files.0.clone());
        let flip = |node| {
            damage(
                node,
                self.restart_after,
                Damage::Flip {
                    files: files.clone(),
                    bits: self.bits.0,
                },
            )
        };
        apply_then_restart(&self.target, view, self.restart_after, flip)
    }
}

impl PlannedEffects for PlannedTruncate {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let files = self.files.as_ref().map(|files| files.0.clone());
        let cut = |node| {
            damage(
                node,
                self.restart_after,
                Damage::Cut {
                    files: files.clone(),
                    bytes: self.bytes.0.max(1),
                },
            )
        };
        apply_then_restart(&self.target, view, self.restart_after, cut)
    }
}

impl PlannedEffects for PlannedWipe {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        apply_then_restart(&self.target, view, self.restart_after, |node| {
            vec![Effect::Wipe { node }]
        })
    }
}
