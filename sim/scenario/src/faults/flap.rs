//! The `flap` fault: links go down and up repeatedly, as with a bad cable or a restarting switch.

use super::{
    Aim, Draw, Family, Kind, KindInfo, PlannedEffects, Reduce,
    links::{self, LinkSelector},
    partition::Partition,
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect},
    language::{Check, arguments},
    target::Target,
    values::Span,
};
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Cuts and restores links repeatedly.
    pub(crate) struct Flap => PlannedFlap, "a flapping link" {
        /// the nodes or clients whose links are affected
        target: Target,
        /// the length of each outage
        down: Duration,
        /// the time between outages
        up: Duration,
        /// the kinds and the direction of the target's links to cut
        @flat reach: LinkSelector,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check check
}

/// The minimum for `down` and `up`. A link that flaps faster behaves like a slow link.
pub(super) const INTERVAL_MIN: Duration = Duration::from_millis(1);

fn check(args: &Flap, check: &mut Check<'_>) {
    links::check(&args.target, check);
    for (key, time) in [("down", args.down), ("up", args.up)] {
        if time < INTERVAL_MIN {
            check.error(key, format!("`{key}` must be at least 1ms"));
        }
    }
}

impl Kind for Flap {
    const NAME: &'static str = "flap";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        includes: &[Partition::NAME],
        ..KindInfo::new(
            Family::Network,
            Aim::ISOLATION,
            "flap: { target: leader, down: 300ms, up: 200ms, for: 3s..6s }",
        )
    };
}

impl Draw for Flap {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let mut time = || Duration::from_millis(*rng.pick(&[20, 100, 300, 1_000]));
        let down = time();
        let up = time();
        let links::DrawnLinks { target, reach } = links::draw(rng);
        Flap {
            target,
            down,
            up,
            reach,
            duration: Span::millis(1_000, 5_000),
        }
    }
}

impl Reduce for Flap {}

impl PlannedEffects for PlannedFlap {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let links = self.reach.pairs(&self.target, view);
        if links.is_empty() {
            return vec![];
        }
        let mut effects = Vec::new();
        let mut at = Duration::ZERO;
        while at < self.duration {
            effects.push((at, Effect::Cut(links.clone())));
            effects.push((
                (at + self.down).min(self.duration),
                Effect::Heal(links.clone()),
            ));
            at += self.down + self.up;
        }
        effects
    }
}
