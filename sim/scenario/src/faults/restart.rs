//! The `restart` fault: kills nodes and starts them again immediately.

use super::{
    Aim, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, PlannedFacts, Reduce, address,
    effects_for_each, facts::Unseen, kill::Kill,
};
use crate::{
    Decoder, Profile, Service, Vocabulary,
    effect::{ClusterView, Effect, NewAddress, PowerLoss},
    language::{Check, Part, PlanRng, Value, Visit, arguments, schema},
    target::{NodeTarget, Target},
    values::{Span, integer_range_schema, parse_integer_range},
    yaml::Node,
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Kills nodes with SIGKILL and starts them again immediately. It also starts a node that is
    /// already down, unless another fault is scheduled to restart that node.
    pub(crate) struct Restart => PlannedRestart, "a restart" {
        /// the nodes to restart
        target: NodeTarget,
        /// whether to cut the hosts' power instead, so that all unsynced writes are lost
        power_loss: bool = false,
        /// whether to hide the restart from the system file's commands. They are frozen between two
        /// requests, with their clocks, until the nodes have recovered, and then find their
        /// connections closed. Later faults are delayed by that time
        unseen: bool = false,
        /// with `unseen`, the number of responses that the commands first receive
        after_responses: Responses = Responses { min: 1, max: 1 },
        /// with `unseen`, the time from the nodes' readiness until the commands continue. If
        /// omitted, `liveness.within`
        warm_up: Option<Span>,
        /// with a system file, the address with which each node returns: `new`, which no host has had,
        /// or `reused`, which is the former address of another node if one is free. If omitted, it
        /// keeps its own
        address: Option<NewAddress>,
    }
    check check
}

fn check(restart: &Restart, check: &mut Check<'_>) {
    address::check(restart.address, &[("`unseen`", restart.unseen)], check);
    let binary = check.profile().binary.as_ref();
    let lacks_commands = binary.map_or(check.capabilities().is_some(), |binary| {
        binary.client_commands.is_empty()
    });
    if restart.unseen && lacks_commands {
        let message = "`unseen` needs a system file with `commands` or `templates`";
        check.error("unseen", message).help = Some("remove `unseen`".to_string());
    }
    for (key, is_set) in [
        (
            "after_responses",
            restart.after_responses != Responses { min: 1, max: 1 },
        ),
        ("warm_up", restart.warm_up.is_some()),
    ] {
        if !restart.unseen && (is_set || check.is_given(key)) {
            check.error(key, format!("`{key}` needs `unseen`")).help =
                Some(format!("add `unseen: true`, or remove `{key}`"));
        }
    }
}

/// A number of responses, or the range from which a seed draws one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Responses {
    pub(crate) min: u64,
    pub(crate) max: u64,
}

impl Value for Responses {
    type Planned = u64;

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let read = |text: &str| match parse_integer_range(text) {
            Some((min @ 1.., max)) => Ok(Responses {
                min: min.into(),
                max: max.into(),
            }),
            _ => Err(String::new()),
        };
        decoder.parsed(node, "a number from 1, or a range such as 1..4", read)
    }

    fn write(&self) -> Yaml {
        match self.planned() {
            Some(count) => count.into(),
            None => format!("{}..{}", self.min, self.max).into(),
        }
    }

    fn form() -> String {
        "a number or a range".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [schema::integer(1, u32::MAX.into()), integer_range_schema()] })
    }

    fn plan(&self, rng: &PlanRng) -> u64 {
        rng.stream().in_range(self.min..=self.max)
    }

    fn planned(&self) -> Option<u64> {
        (self.min == self.max).then_some(self.min)
    }

    fn unplanned(planned: &u64) -> Self {
        Responses {
            min: *planned,
            max: *planned,
        }
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        if self.min == self.max {
            visit(key, Part::Number(&mut self.min, 1, u32::MAX.into()));
            self.max = self.min;
        }
    }
}

impl Restart {
    /// Returns a restart with SIGKILL, which clients notice.
    pub(crate) fn of(target: Target) -> Restart {
        Restart {
            target: NodeTarget(target),
            power_loss: false,
            unseen: false,
            after_responses: Responses { min: 1, max: 1 },
            warm_up: None,
            address: None,
        }
    }
}

impl Kind for Restart {
    const NAME: &'static str = "restart";
    const INFO: KindInfo = KindInfo {
        includes: &[Kill::NAME],
        ..KindInfo::new(Family::Process, Aim::CRASH, "restart: { target: one }")
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            need: Some(super::need::of_crash(self.power_loss)),
            is_unseen: self.unseen,
            changes_address: self.address.is_some(),
            ..FaultFacts::default()
        }
    }
}

impl Draw for Restart {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let targets = [Target::One, Target::LEADER, Target::Minority, Target::All];
        Restart::of(rng.pick(&targets).clone())
    }

    fn set_address(&mut self, address: NewAddress) {
        self.address = Some(address);
    }
}

impl Reduce for Restart {
    /// An unseen restart stays unseen, because a test that sees it fails for another reason.
    fn simplified(&self) -> Vec<Self> {
        let mut all = crate::language::Arguments::leaner(self);
        all.retain(|candidate| candidate.unseen == self.unseen);
        all
    }

    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        if self.address.is_some() {
            return Some(Box::new(Restart {
                address: None,
                ..self.clone()
            }));
        }
        let weaker = Restart {
            power_loss: false,
            ..self.clone()
        };
        self.power_loss.then(|| Box::new(weaker) as _)
    }
}

impl PlannedEffects for PlannedRestart {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let power_loss = self.power_loss.then_some(PowerLoss::Everything);
        let effects = effects_for_each(self.target.nodes(view), |node| {
            vec![
                (Duration::ZERO, Effect::Kill { node, power_loss }),
                (Duration::ZERO, Effect::Boot { node }),
            ]
        });
        address::with_change(effects, self.address)
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            unseen: self.unseen.then_some(Unseen {
                after_responses: self.after_responses,
                warm_up: self.warm_up,
            }),
            ..PlannedFacts::default()
        }
    }
}
