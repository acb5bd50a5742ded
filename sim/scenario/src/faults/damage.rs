//! Faults that lose or damage data on disk.
//!
//! `lose-unsynced` and `torn-write` are worst-case power losses, which a correct disk is allowed to
//! produce. `bitflip`, `truncate` and `wipe` destroy durable data, so they are limited to a
//! minority of the nodes unless the scenario has `allow_data_loss: true`.

use super::{
    Aim, Family, Kind, PlannedEffects, Requirement, effects_for_each,
    kill::{Kill, kill_effect},
};
use crate::{
    Service,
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
    /// member.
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
    const FAMILY: Family = Family::Disk;
    const EXAMPLE: &'static str = "disk: { lose-unsynced: { target: all, restart_after: 500ms } }";
    const INCLUDES: &'static [&'static str] = &[Kill::NAME];
    const AIM: Aim = Aim::CRASH;

    fn draw(rng: &mut SeededStream, _service: &Service) -> Self {
        LoseUnsynced {
            target: NodeTarget(rng.pick(&POWER_LOSS_TARGETS).clone()),
            keep_names: false,
            restart_after: RESTART_AFTER,
        }
    }

    fn need(&self) -> &'static str {
        super::need::POWER_LOSS
    }

    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        Some(super::kill::plain(&self.target.0, self.restart_after))
    }
}

impl Kind for TornWrite {
    const NAME: &'static str = "disk-torn-write";
    const FAMILY: Family = Family::Disk;
    const EXAMPLE: &'static str =
        "disk: { torn-write: { target: minority, restart_after: 500ms } }";
    const INCLUDES: &'static [&'static str] = &[Kill::NAME];
    const AIM: Aim = Aim::CRASH.weights([6, 6, 16]);

    fn draw(rng: &mut SeededStream, _service: &Service) -> Self {
        TornWrite {
            target: NodeTarget(rng.pick(&POWER_LOSS_TARGETS).clone()),
            restart_after: RESTART_AFTER,
        }
    }

    fn need(&self) -> &'static str {
        super::need::POWER_LOSS
    }

    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        Some(super::kill::plain(&self.target.0, self.restart_after))
    }
}

impl Kind for BitFlip {
    const NAME: &'static str = "disk-bitflip";
    const FAMILY: Family = Family::Disk;
    const EXAMPLE: &'static str =
        "disk: { bitflip: { target: one, files: wal, bits: 2, restart_after: 500ms } }";
    const DESTROYS: bool = true;
    const INCLUDES: &'static [&'static str] = &[Kill::NAME];
    const AIM: Aim = Aim::DATA_LOSS;

    fn draw(rng: &mut SeededStream, _service: &Service) -> Self {
        let (target, files) = draw_damage_target(rng);
        BitFlip {
            target,
            files,
            bits: Number(*rng.pick(&[1, 1, 8, 100])),
            restart_after: RESTART_AFTER,
        }
    }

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
    const FAMILY: Family = Family::Disk;
    const EXAMPLE: &'static str =
        "disk: { truncate: { target: one, files: wal, bytes: 4KiB, restart_after: 500ms } }";
    const DESTROYS: bool = true;
    const INCLUDES: &'static [&'static str] = &[Kill::NAME];
    const AIM: Aim = Aim::DATA_LOSS;

    fn draw(rng: &mut SeededStream, _service: &Service) -> Self {
        let (target, files) = draw_damage_target(rng);
        Truncate {
            target,
            files,
            bytes: *rng.pick(&[Bytes(64), DEFAULT_TRUNCATION, Bytes(64 << 10)]),
            restart_after: RESTART_AFTER,
        }
    }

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
    const FAMILY: Family = Family::Process;
    const EXAMPLE: &'static str = "wipe: { target: one, restart_after: 1s }";
    const DESTROYS: bool = true;
    const INCLUDES: &'static [&'static str] = &[Kill::NAME];
    const AIM: Aim = Aim::DATA_LOSS.on_subset();
    const REQUIRES: &'static [Requirement] = &[
        Requirement::MemberChanges,
        Requirement::Joining,
        Requirement::EmptyRestart,
    ];

    fn draw(rng: &mut SeededStream, _service: &Service) -> Self {
        Wipe {
            target: NodeTarget(rng.pick(&[Target::One, Target::LEADER]).clone()),
            restart_after: RESTART_AFTER,
        }
    }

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
    fn keeps_names(&self) -> bool {
        self.keep_names
    }

    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let lost = |node| {
            vec![Effect::Kill {
                node,
                power_loss: Some(PowerLoss::Everything),
            }]
        };
        apply_then_restart(&self.target, view, self.restart_after, lost)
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
