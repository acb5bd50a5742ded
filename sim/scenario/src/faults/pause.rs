//! The `pause` fault: SIGSTOP followed by SIGCONT. It models a long garbage collection or a live
//! migration.

use super::{Aim, Family, Kind, PlannedEffects, effects_for_each};
use crate::{
    Service,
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
    const FAMILY: Family = Family::Process;
    const EXAMPLE: &'static str = "pause: { target: leader, for: 1s..3s }";
    const TAKES_CLIENTS: bool = true;
    const ENDS_PROCESSES: bool = false;
    const AIM: Aim = Aim::ISOLATION.weights([12, 12, 8]);

    fn process(&self) -> Option<ProcessScope> {
        ProcessScope::new(self.process.as_ref(), ProcessSignal::Kill)
    }

    fn limit_to(&mut self, process: ProcessTarget) {
        self.process = Some(process).filter(|_| !self.target.includes_clients());
    }

    fn draw(rng: &mut SeededStream, _service: &Service) -> Self {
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

    fn need(&self) -> &'static str {
        super::need::OUTAGE
    }
}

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
