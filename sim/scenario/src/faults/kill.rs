//! The `kill` fault: SIGKILL or a power loss.

use super::{
    Aim, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, Reduce, address,
    effects_for_each,
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect, NewAddress, Party, PowerLoss},
    language::{Check, arguments},
    target::{ProcessScope, ProcessSignal, ProcessTarget, Target},
    values::Span,
};
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Kills processes immediately. With `power_loss`, each unsynced write is lost, kept or torn,
    /// and peers get no connection reset.
    pub(crate) struct Kill => PlannedKill, "a kill" {
        /// the nodes or clients to kill
        target: Target,
        /// with a system file, the one process of each node to kill, by name or command line.
        /// The node keeps running, unless `restart_after` is given to restart all of it
        process: Option<ProcessTarget>,
        /// with `process`, the signal to send
        signal: ProcessSignal = ProcessSignal::Kill,
        /// whether to cut the host's power instead of sending SIGKILL
        power_loss: bool = false,
        /// the delay before the targets restart. If omitted, they stay down until all faults end
        restart_after: Option<Span>,
        /// with a system file, the address with which each node returns: `new`, which no host has had,
        /// or `reused`, which is the former address of another node if one is free. If omitted, it
        /// keeps its own
        address: Option<NewAddress>,
    }
    check check
}

fn check(kill: &Kill, check: &mut Check<'_>) {
    ProcessTarget::check(kill.process.as_ref(), &kill.target, check);
    let others = [
        ("`process`", kill.process.is_some()),
        ("a client as the target", kill.target.includes_clients()),
    ];
    address::check(kill.address, &others, check);
    if kill.process.is_some() && kill.power_loss {
        check
            .error(
                "power_loss",
                "a power loss cannot be limited to one process",
            )
            .help = Some("remove `power_loss` or `process`".to_string());
    }
    if kill.process.is_none() && kill.signal != ProcessSignal::Kill {
        check.error("signal", "`signal` needs `process`").help =
            Some("name a process, or use `stop` to signal a whole node".to_string());
    }
}

/// Returns a kill that loses no data.
pub(super) fn plain(target: &Target, restart_after: Option<Span>) -> Box<dyn super::Fault> {
    Box::new(Kill {
        target: target.clone(),
        process: None,
        address: None,
        signal: ProcessSignal::Kill,
        power_loss: false,
        restart_after,
    })
}

/// Returns a kill that may lose unsynced data.
pub(super) fn with_power_loss(
    target: &Target,
    restart_after: Option<Span>,
) -> Box<dyn super::Fault> {
    Box::new(Kill {
        target: target.clone(),
        process: None,
        address: None,
        signal: ProcessSignal::Kill,
        power_loss: true,
        restart_after,
    })
}

impl Kind for Kill {
    const NAME: &'static str = "kill";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Process,
            Aim::CRASH.weights([30, 30, 110]),
            "kill: { target: minority, power_loss: true, restart_after: 1s }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            process: ProcessScope::new(self.process.as_ref(), self.signal),
            stays_down: self.restart_after.is_none() && self.process.is_none(),
            need: Some(super::need::of_crash(self.power_loss)),
            changes_address: self.address.is_some(),
            ..FaultFacts::default()
        }
    }
}

impl Draw for Kill {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let one_client = Target::SomeClients(1);
        let targets = [
            Target::One,
            Target::One,
            Target::LEADER,
            Target::LEADER,
            Target::Minority,
            Target::Majority,
            Target::All,
            one_client,
        ];
        let target = rng.pick(&targets).clone();
        // Most outages are short, some are long, and a few last until the heal.
        let restart_after = match rng.below(8) {
            0..4 => Some(Span::millis(0, 400)),
            4..7 => Some(Span::millis(300, 4_000)),
            _ => None,
        };
        let restart_after = if target == Target::All {
            Some(Span::millis(0, 1_000))
        } else {
            restart_after
        };
        Kill {
            target,
            process: None,
            address: None,
            signal: ProcessSignal::Kill,
            power_loss: rng.ratio(2, 3),
            restart_after,
        }
    }

    fn limit_to(&mut self, process: ProcessTarget) {
        if !self.target.includes_clients() {
            self.process = Some(process);
            self.power_loss = false;
            self.restart_after = None;
        }
    }

    fn set_address(&mut self, address: NewAddress) {
        self.address = Some(address);
    }
}

impl Reduce for Kill {
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        if self.address.is_some() {
            return Some(Box::new(Kill {
                address: None,
                ..self.clone()
            }));
        }
        if self.power_loss {
            return Some(Box::new(Kill {
                power_loss: false,
                ..self.clone()
            }));
        }
        Some(Box::new(super::pause::Pause {
            target: self.target.clone(),
            process: self.process.clone(),
            duration: self
                .restart_after
                .filter(|downtime| !downtime.min.is_zero())?,
        }))
    }
}

/// Returns the effect that kills a node's process, or cuts its host's power.
pub(super) fn kill_effect(node: squall_history::NodeId, power_loss: bool) -> Effect {
    Effect::Kill {
        node,
        power_loss: power_loss.then_some(PowerLoss::Chance),
    }
}

impl PlannedEffects for PlannedKill {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let power_loss = self.power_loss;
        let effects = effects_for_each(self.target.resolve(view), |party| {
            let (end, start) = match party {
                Party::Node(node) => (kill_effect(node, power_loss), Effect::Boot { node }),
                Party::Client(client) => (
                    Effect::EndClient { client, power_loss },
                    Effect::StartClient { client },
                ),
            };
            [(Duration::ZERO, end)]
                .into_iter()
                .chain(self.restart_after.map(|after| (after, start)))
                .collect()
        });
        address::with_change(effects, self.address)
    }
}
