//! The `pause` fault: SIGSTOP followed by SIGCONT. It models a long garbage collection or a live
//! migration.

use super::{
    Aim, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, Reduce, effects_for_each,
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect},
    language::arguments,
    target::{ProcessScope, ProcessSignal, ProcessTarget, Target},
    values::Span,
};
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Suspends nodes or clients. Their clocks keep running, and packets and timers queue up until
    /// they resume.
    pub(crate) struct Pause => PlannedPause, "a pause" {
        /// the nodes or clients to suspend
        target: Target,
        /// with a system file, the one process of each node to suspend, by name or command line
        process: Option<ProcessTarget>,
        /// the length of the pause
        duration ["for"]: Span,
    }
    check |pause, check| ProcessTarget::check(pause.process.as_ref(), &pause.target, check)
}

impl Kind for Pause {
    const NAME: &'static str = "pause";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ends_processes: false,
        ..KindInfo::new(
            Family::Process,
            Aim::ISOLATION.weights([12, 12, 8]),
            "pause: { target: leader, for: 1s..3s }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            process: ProcessScope::new(self.process.as_ref(), ProcessSignal::Kill),
            need: Some(super::need::OUTAGE),
            ..FaultFacts::default()
        }
    }
}

impl Draw for Pause {
    fn limit_to(&mut self, process: ProcessTarget) {
        self.process = (!self.target.includes_clients()).then_some(process);
    }

    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let targets = [
            Target::One,
            Target::LEADER,
            Target::LEADER,
            Target::Minority,
            Target::Majority,
            Target::SomeClients(1),
            Target::All,
        ];
        Pause {
            target: rng.pick(&targets).clone(),
            process: None,
            duration: Span::millis(50, 4_000),
        }
    }
}

impl Reduce for Pause {}

impl PlannedEffects for PlannedPause {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects_for_each(self.target.resolve(view), |party| {
            vec![
                (Duration::ZERO, Effect::Pause { party }),
                (self.duration, Effect::Resume { party }),
            ]
        })
    }
}
