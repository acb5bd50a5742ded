//! The `disk` faults that degrade a disk temporarily.

use super::{
    Aim, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, Reduce, common_target,
    effects_for_each,
    kill::{Kill, kill_effect},
    temporary,
};
use crate::{
    Profile, Service,
    effect::{ClusterView, DiskAccess, DiskChange, Effect, Errno},
    language::{Check, arguments, word_value},
    target::{NodeTarget, PlannedTarget, Target},
    values::{Bytes, Probability, SampledSpan, Set, Span},
};
use squall_history::{Event, NodeId, SeededStream};
use std::time::Duration;

word_value!(DiskAccess, "a disk operation", DiskAccess::WORDS);
word_value!(Errno, "a disk error", Errno::WORDS);

arguments! {
    /// Slows down every sync, as on a worn disk or one shared with a noisy neighbour.
    pub(crate) struct Slow => PlannedSlow, "a disk fault" {
        /// the nodes whose disks are affected
        target: NodeTarget,
        /// the extra latency, drawn for each sync. It ends early if the fault does
        latency: SampledSpan,
        /// the duration of the fault
        duration ["for"]: Span,
    }
}

arguments! {
    /// Fills the disk. Space that is already allocated can still be written, and space that is
    /// freed can be reused.
    pub(crate) struct Full => PlannedFull, "a disk fault" {
        /// the nodes whose disks are affected
        target: NodeTarget,
        /// the space that can still be allocated
        free_space formerly "leaves": Bytes = Bytes(0),
        /// the duration of the fault
        duration ["for"]: Span,
    }
}

arguments! {
    /// Makes disk operations fail. As on Linux, a failed sync marks its pages clean, so they are
    /// never written.
    pub(crate) struct IoError => PlannedIoError, "a disk fault" {
        /// the nodes whose disks are affected
        target: NodeTarget,
        /// the operations that fail
        operations formerly "fails": Set<DiskAccess> = Set(vec![DiskAccess::Sync]),
        /// the error that a failed operation returns
        errno: Errno = Errno::Eio,
        /// the probability that an operation fails
        rate: Probability = Probability::ALWAYS,
        /// whether each disk works again after its first failure
        once: bool = false,
        /// for binaries, whether a write that would fail stores a random prefix instead and returns its
        /// length. An overwrite stops at the end of a block. The next write then fails. Truncations do not fail
        partial: bool = false,
        /// the duration of the fault
        duration ["for"]: Span,
        /// the delay from the end of the fault until nodes that have exited are restarted
        restart_after: Option<Span>,
    }
    check check_io_error
}

fn check_io_error(args: &IoError, check: &mut Check<'_>) {
    if args.operations.0.is_empty() {
        check
            .error("fails", "`operations` must list at least one operation")
            .help = Some("for example `operations: [sync]`".to_string());
    }
    let is_in_process = check.capabilities().is_some() && !check.is_plan();
    if args.partial && (is_in_process || !args.operations.0.contains(&DiskAccess::Write)) {
        check
            .error(
                "partial",
                "`partial` applies only to the writes of binaries",
            )
            .help = Some("remove it, or use `operations: [write]` and `--system FILE`".to_string());
    }
}

arguments! {
    /// Makes syncs write their data a few sectors away from the correct offset. The page cache
    /// hides the damage until a power loss.
    pub(crate) struct Misdirect => PlannedMisdirect, "a disk fault" {
        /// the nodes whose disks are affected
        target: NodeTarget,
        /// the probability that a sync writes to the wrong place
        rate: Probability,
        /// the duration of the fault
        duration ["for"]: Span,
        /// if given, the nodes lose power when the fault ends and restart after this delay
        restart_after: Option<Span>,
    }
}

/// The range of durations of randomly generated (swarm) disk faults.
const SWARM_DURATION: Span = Span::millis(500, 5_000);

/// The range of restart delays of randomly generated (swarm) faults.
const RESTART_AFTER: Option<Span> = Some(Span::millis(0, 2_000));

fn target(rng: &mut SeededStream, targets: &[Target]) -> NodeTarget {
    NodeTarget(rng.pick(targets).clone())
}

impl Kind for Slow {
    const NAME: &'static str = "disk-slow";
    const INFO: KindInfo = KindInfo::new(
        Family::Disk,
        Aim::PLAIN.weights([4, 4, 3]),
        "disk: { slow: { target: leader, latency: 20ms..80ms, for: 5s } }",
    );

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            need: Some(super::need::LOAD),
            ..FaultFacts::default()
        }
    }
}

impl Draw for Slow {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let latency = *rng.pick(&[
            Span::millis(5, 30),
            Span::millis(20, 200),
            Span::millis(200, 1_500),
        ]);
        Slow {
            target: NodeTarget(common_target(rng)),
            latency: SampledSpan(latency),
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Slow {}

impl Kind for Full {
    const NAME: &'static str = "disk-full";
    const INFO: KindInfo = KindInfo::new(
        Family::Disk,
        Aim::deposing(&[Event::SpaceExceeded]).weights([8, 6, 3]),
        "disk: { full: { target: leader, free_space: 8KiB, for: 5s } }",
    );

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            need: Some(super::need::FAILED_WRITE),
            ..FaultFacts::default()
        }
    }
}

impl Draw for Full {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let free_space = Bytes(*rng.pick(&[0, 0, 4 << 10, 100 << 10]));
        // Clients only see a full disk if no quorum has space.
        let targets = [
            Target::One,
            Target::LEADER,
            Target::Majority,
            Target::All,
            Target::All,
        ];
        Full {
            target: target(rng, &targets),
            free_space,
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Full {
    /// A full disk may matter only because the node falls behind.
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        Some(Box::new(super::pause::Pause {
            target: self.target.0.clone(),
            process: None,
            duration: Some(self.duration).filter(|duration| !duration.min.is_zero())?,
        }))
    }
}

impl Kind for IoError {
    const NAME: &'static str = "disk-io-error";
    const INFO: KindInfo = KindInfo::new(
        Family::Disk,
        Aim::deposing(&[Event::NodeRestarted, Event::NodeRestarted]).weights([16, 24, 8]),
        "disk: { io-error: { target: leader, operations: [sync], \
         rate: 20%, for: 1s, restart_after: 500ms } }",
    );

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            need: Some(match self.operations.0[..] {
                [DiskAccess::Sync] => super::need::FAILED_SYNC,
                [DiskAccess::Write] => super::need::FAILED_WRITE,
                [DiskAccess::Read] => super::need::FAILED_READ,
                _ => super::need::DISK_ERROR,
            }),
            ..FaultFacts::default()
        }
    }
}

impl Draw for IoError {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        use DiskAccess::{Sync, Write};
        let operations = Set(rng
            .pick(&[vec![Sync], vec![Sync], vec![Write], vec![Write, Sync]])
            .clone());
        let errno = *rng.pick(&[Errno::Eio, Errno::Eio, Errno::Erofs]);
        let rate = Probability::percent(*rng.pick(&[2, 20, 100]));
        let target = target(rng, &[Target::One, Target::LEADER, Target::Minority]);
        IoError {
            target,
            operations,
            errno,
            rate,
            once: false,
            partial: false,
            duration: SWARM_DURATION,
            restart_after: RESTART_AFTER,
        }
    }
}

impl Reduce for IoError {
    /// An error may matter only because the service exits on it.
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        Some(super::kill::plain(
            &self.target.0,
            Some(self.restart_after?),
        ))
    }
}

impl Kind for Misdirect {
    const NAME: &'static str = "disk-misdirect";
    const INFO: KindInfo = KindInfo {
        destroys: true,
        includes: &[Kill::NAME],
        ..KindInfo::new(
            Family::Disk,
            Aim::DATA_LOSS,
            "disk: { misdirect: { target: one, rate: 10%, for: 2s, restart_after: 500ms } }",
        )
    };
}

impl Draw for Misdirect {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let rate = Probability::percent(*rng.pick(&[2, 10, 50]));
        Misdirect {
            target: target(rng, &[Target::One, Target::LEADER]),
            rate,
            duration: SWARM_DURATION,
            restart_after: RESTART_AFTER,
        }
    }
}

impl Reduce for Misdirect {
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        Some(super::kill::with_power_loss(
            &self.target.0,
            Some(self.restart_after?),
        ))
    }
}

/// Returns the effects that apply `change` to each target's disk and undo it after `duration`.
/// `after` returns further effects for a node, with delays that count from the end of `duration`.
fn degrade(
    target: &PlannedTarget,
    view: &ClusterView,
    change: &DiskChange,
    duration: Duration,
    after: impl Fn(NodeId) -> Vec<(Duration, Effect)>,
) -> Vec<(Duration, Effect)> {
    effects_for_each(target.nodes(view), |node| {
        let start = |change| Effect::DegradeDisk { node, change };
        let end = |change| Effect::RestoreDisk { node, change };
        let mut effects = temporary(duration, start(change.clone()), end(change.clone()));
        effects.extend(
            after(node)
                .into_iter()
                .map(|(later, effect)| (duration + later, effect)),
        );
        effects
    })
}

impl PlannedEffects for PlannedSlow {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        degrade(
            &self.target,
            view,
            &DiskChange::Slow(self.latency.0),
            self.duration,
            |_| vec![],
        )
    }
}

impl PlannedEffects for PlannedFull {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        degrade(
            &self.target,
            view,
            &DiskChange::Full {
                free_space: self.free_space.0,
            },
            self.duration,
            |_| vec![],
        )
    }
}

impl PlannedEffects for PlannedIoError {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let on = self.operations.0.clone();
        let errno = self.errno;
        let rate = self.rate;
        let mut change = if self.once {
            DiskChange::SingleError { on, errno, rate }
        } else {
            DiskChange::Errors { on, errno, rate }
        };
        if self.partial {
            change = change.with_partial_writes();
        }
        let boot = |node| {
            self.restart_after
                .map(|after| (after, Effect::Boot { node }))
                .into_iter()
                .collect()
        };
        degrade(&self.target, view, &change, self.duration, boot)
    }
}

impl PlannedEffects for PlannedMisdirect {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        // Cut the power, because the page cache would otherwise hide the misdirected writes.
        let reboot = |node| match self.restart_after {
            Some(after) => vec![
                (Duration::ZERO, kill_effect(node, true)),
                (after, Effect::Boot { node }),
            ],
            None => vec![],
        };
        degrade(
            &self.target,
            view,
            &DiskChange::Misdirect { rate: self.rate },
            self.duration,
            reboot,
        )
    }
}
