//! The `refuse` fault: a host refuses new connections.

use super::{Aim, Draw, Family, Kind, KindInfo, PlannedEffects, Reduce, effects_for_each};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect},
    language::arguments,
    target::{NodeTarget, Target},
    values::Span,
};
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Refuses new connections with a reset, as an overloaded or misconfigured firewall does.
    /// Established connections are unaffected.
    pub(crate) struct Refuse => PlannedRefuse, "a `refuse` fault" {
        /// the nodes that refuse connections
        target: NodeTarget,
        /// the duration of the fault
        duration ["for"]: Span,
    }
}

impl Kind for Refuse {
    const NAME: &'static str = "refuse";
    const INFO: KindInfo = KindInfo::new(
        Family::Network,
        Aim::PLAIN,
        "refuse: { target: leader, for: 2s }",
    );
}

impl Draw for Refuse {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let target = rng
            .pick(&[Target::One, Target::LEADER, Target::Minority, Target::All])
            .clone();
        Refuse {
            target: NodeTarget(target),
            duration: Span::millis(300, 4_000),
        }
    }
}

impl Reduce for Refuse {}

impl PlannedEffects for PlannedRefuse {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects_for_each(self.target.nodes(view), |node| {
            vec![
                (Duration::ZERO, Effect::Refuse { node }),
                (self.duration, Effect::Accept { node }),
            ]
        })
    }
}
