//! The `stop` fault: a graceful shutdown, as in an upgrade or when an orchestrator moves a process.

use super::{
    Aim, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, PlannedFacts, Reduce, address,
    common_target, effects_for_each,
    kill::{Kill, kill_effect},
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect, NewAddress, Signal},
    language::{arguments, word_value},
    target::{NodeTarget, ProcessScope, ProcessSignal, ProcessTarget},
    values::Span,
};
use squall_history::SeededStream;
use std::time::Duration;

word_value!(Signal, "a signal", Signal::WORDS);

arguments! {
    /// Signals nodes to shut down gracefully, and kills any that are still running after `grace`.
    pub(crate) struct Stop => PlannedStop, "a stop" {
        /// the nodes to stop
        target: NodeTarget,
        /// with a system file, the one process of each node to stop, by name or command line.
        /// The node keeps running, unless `restart_after` is given to restart all of it
        process: Option<ProcessTarget>,
        /// the signal to send. A process with no handler for the signal exits immediately
        signal: Signal = Signal::Terminate,
        /// the time allowed for the shutdown
        grace: Span = Span::millis(2_000, 2_000),
        /// the delay from the end of `grace` to the restart, even if the nodes exit earlier. If
        /// omitted, they stay down until all faults end
        restart_after: Option<Span>,
        /// with a system file, the address with which each node returns: `new`, which no host has had,
        /// or `reused`, which is the former address of another node if one is free. If omitted, it
        /// keeps its own
        address: Option<NewAddress>,
    }
    check |stop, check| {
        address::check(stop.address, &[("`process`", stop.process.is_some())], check);
    }
}

impl Kind for Stop {
    const NAME: &'static str = "stop";
    const INFO: KindInfo = KindInfo {
        includes: &[Kill::NAME],
        ..KindInfo::new(
            Family::Process,
            Aim::CRASH.weights([3, 2, 1]),
            "stop: { target: leader, grace: 2s, restart_after: 500ms }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            process: ProcessScope::new(self.process.as_ref(), ProcessSignal::Kill),
            stays_down: self.restart_after.is_none() && self.process.is_none(),
            changes_address: self.address.is_some(),
            ..FaultFacts::default()
        }
    }
}

impl Draw for Stop {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let target = common_target(rng);
        // With the short grace period, some nodes are killed during their shutdown.
        let grace = *rng.pick(&[Span::millis(0, 100), Span::millis(100, 2_000)]);
        Stop {
            target: NodeTarget(target),
            process: None,
            address: None,
            signal: Signal::Terminate,
            grace,
            restart_after: Some(Span::millis(0, 1_000)),
        }
    }

    fn limit_to(&mut self, process: ProcessTarget) {
        self.process = Some(process);
        self.restart_after = None;
    }

    fn set_address(&mut self, address: NewAddress) {
        self.address = Some(address);
    }
}

impl Reduce for Stop {
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        if self.address.is_some() {
            return Some(Box::new(Stop {
                address: None,
                ..self.clone()
            }));
        }
        let after = |span: Span| Span {
            min: span.min + self.grace.min,
            max: span.max + self.grace.max,
        };
        Some(Box::new(Kill {
            target: self.target.0.clone(),
            process: self.process.clone(),
            address: None,
            signal: ProcessSignal::Kill,
            power_loss: false,
            restart_after: self.restart_after.map(after),
        }))
    }
}

impl PlannedEffects for PlannedStop {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let effects = effects_for_each(self.target.nodes(view), |node| {
            let request = (
                Duration::ZERO,
                Effect::Stop {
                    node,
                    signal: self.signal,
                },
            );
            let start = self
                .restart_after
                .map(|after| (self.grace + after, Effect::Boot { node }));
            [request, (self.grace, kill_effect(node, false))]
                .into_iter()
                .chain(start)
                .collect()
        });
        address::with_change(effects, self.address)
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            duration: Some(self.grace + self.restart_after.unwrap_or_default()),
            ..PlannedFacts::default()
        }
    }
}
