//! The `failpoint` fault: injects a failure when a node reaches a named location in its code.

use super::{
    Aim, AimContext, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, PlannedFacts,
    Reduce, Strike, common_target, effects_for_each, kill, pause, temporary,
};
use crate::{
    Decoder, Failpoint, Profile, Service, Vocabulary,
    effect::{ArmedFailpoint, ClusterView, Effect, Errno, FailpointAction},
    language::{Check, Value, arguments, as_written, schema, words},
    target::{NodeTarget, Target},
    values::{Number, Span},
    vocabulary::collect_distinct,
    yaml::Node,
};
use serde_json::Value as Json;
use serde_yaml::Value as Yaml;
use squall_history::{Event, SeededStream};
use std::time::Duration;

/// The value of the `point` key: one of the system's failpoints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Point(pub(crate) Failpoint);

impl Value for Point {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let all = collect_distinct(decoder.services(), |service| service.failpoints.to_vec());
        let words: Vec<(&str, Failpoint)> =
            all.into_iter().map(|point| (point.name, point)).collect();
        let names = |service: &Service| service.failpoints.iter().map(|point| point.name).collect();
        decoder
            .word_of_service(node, "a failpoint", &words, names)
            .map(Point)
    }

    fn write(&self) -> Yaml {
        self.0.name.into()
    }

    fn form() -> String {
        "a failpoint".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        schema::words(
            vocabulary
                .collect_distinct(|service| service.failpoints.to_vec())
                .iter()
                .map(|point| point.name),
        )
    }
}

words! {
    /// The failure to inject at a failpoint.
    pub(crate) enum Action, "a failpoint action" {
        /// Kills the process.
        Kill = "kill",
        /// Cuts the host's power.
        PowerLoss = "power-loss",
        /// Suspends the process temporarily, as SIGSTOP does.
        Pause = "pause",
        /// Delays the step after the failpoint.
        Delay = "delay",
        /// Makes the step after the failpoint fail.
        Error = "error",
    }
}

impl Action {
    fn is_slow(self) -> bool {
        matches!(self, Action::Pause | Action::Delay)
    }
}

arguments! {
    /// Injects a failure when a node reaches a named location in its code (see `squall list
    /// failpoints`).
    pub(crate) struct FailpointFault => PlannedFailpointFault, "a failpoint" {
        /// the failpoint to arm
        point: Point,
        /// the nodes on which to arm the failpoint
        target: NodeTarget,
        /// the failure to inject
        action: Action,
        /// the length of the `pause` or `delay`
        by: Option<Span>,
        /// the error that `action: error` returns. If omitted, EIO
        errno: Option<Errno>,
        /// the number of times that a node passes the failpoint before the failure is first
        /// injected
        skip: Number<0, 1_000_000> = Number(0),
        /// the number of times to inject the failure
        times: Number<1, 1_000_000> = Number(1),
        /// the time for which the failpoint stays armed
        duration ["for"]: Span,
        /// the delay before a node that died at the failpoint restarts
        restart_after: Option<Span>,
    }
    check check
}

fn check(args: &FailpointFault, check: &mut Check<'_>) {
    match args.by {
        None if args.action.is_slow() => {
            _ = check.error(
                "action",
                "the actions `pause` and `delay` need a duration in `by`",
            )
        }
        Some(_) if !args.action.is_slow() => {
            _ = check.error("by", "`by` applies only to the actions `pause` and `delay`")
        }
        _ => {}
    }
    if args.errno.is_some() && args.action != Action::Error {
        check.error("errno", "`errno` applies only to `action: error`");
    }
    if args.action == Action::Error && !args.point.0.can_fail {
        check.error(
            "action",
            format!(
                "`action: error` does not apply to `{}`: the step after this failpoint cannot fail",
                args.point.0.name
            ),
        );
    }
    // `action: error` also ends the process, so it allows `restart_after`.
    if args.restart_after.is_some() && args.action.is_slow() {
        check.error(
            "restart_after",
            "`restart_after` applies only to actions that end the process",
        );
    }
}

impl Kind for FailpointFault {
    const NAME: &'static str = "failpoint";
    const INFO: KindInfo = KindInfo {
        includes: &[kill::Kill::NAME, pause::Pause::NAME],
        ..KindInfo::new(
            Family::Failpoint,
            Aim::causing(&[
                Event::FailpointHit,
                Event::FailpointHit,
                Event::FailpointHit,
                Event::NodeRestarted,
                Event::LeaderChanged,
            ])
            .weights([20, 30, 10]),
            "failpoint: { point: after-log-sync, target: leader, \
         action: kill, for: 3s, restart_after: 500ms }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            need: Some(match self.action {
                Action::Kill => super::need::KILL,
                Action::PowerLoss => super::need::POWER_LOSS,
                Action::Pause | Action::Delay => super::need::OUTAGE,
                Action::Error => super::need::DISK_ERROR,
            }),
            ..FaultFacts::default()
        }
    }
}

impl Draw for FailpointFault {
    fn draw(rng: &mut SeededStream, service: &Service, _profile: &Profile) -> Self {
        let points: Vec<Failpoint> = service
            .failpoints
            .iter()
            .copied()
            .filter(|point| !point.only_moves)
            .collect();
        let point = *rng.pick(&points);
        let action = loop {
            let action = *rng.pick(&[
                Action::Kill,
                Action::PowerLoss,
                Action::PowerLoss,
                Action::Pause,
                Action::Delay,
                Action::Error,
            ]);
            if action != Action::Error || point.can_fail {
                break action;
            }
        };
        // A crash at such a failpoint is like a crash anywhere else, so only inject delays.
        let Failpoint { only_late, .. } = point;
        let point = Point(point);
        if only_late {
            return FailpointFault {
                point,
                target: NodeTarget(Target::All),
                action: Action::Delay,
                by: Some(Span::millis(200, 4_000)),
                errno: None,
                skip: Number(0),
                times: Number(50),
                duration: Span::millis(3_000, 12_000),
                restart_after: None,
            };
        }
        let target = common_target(rng);
        FailpointFault {
            point,
            target: NodeTarget(target),
            action,
            by: action
                .is_slow()
                .then(|| *rng.pick(&[Span::millis(5, 100), Span::millis(100, 2_000)])),
            errno: None,
            skip: Number(*rng.pick(&[0, 0, 3, 20])),
            times: Number(if action == Action::Delay {
                *rng.pick(&[1, 20])
            } else {
                1
            }),
            duration: Span::millis(500, 4_000),
            restart_after: (!action.is_slow()).then(|| Span::millis(0, 1_500)),
        }
    }

    fn aim(rng: &mut SeededStream, context: &AimContext<'_>, target: &Target) -> Option<Strike> {
        let min = context.failover * 2;
        let max = context.failover * 4;
        draw_armed(rng, context, target, Span { min, max })
    }
}

impl Reduce for FailpointFault {
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        let mut weaker = FailpointFault {
            action: Action::Kill,
            errno: None,
            ..self.clone()
        };
        match self.action {
            Action::PowerLoss | Action::Error => {}
            Action::Kill => {
                let downtime = weaker
                    .restart_after
                    .take()
                    .filter(|downtime| !downtime.min.is_zero())?;
                weaker.action = Action::Pause;
                weaker.by = Some(downtime);
            }
            Action::Pause | Action::Delay => return None,
        }
        Some(Box::new(weaker))
    }
}

/// Draws a fault that arms a failpoint for `duration`, if the swarm has failpoints.
pub(crate) fn draw_armed(
    rng: &mut SeededStream,
    context: &AimContext<'_>,
    target: &Target,
    duration: Span,
) -> Option<Strike> {
    use Action::{Delay, Error, Kill, Pause, PowerLoss};
    if context.failpoints.is_empty() || !context.kinds.contains(&FailpointFault::NAME) {
        return None;
    }
    let point = *rng.pick(&context.failpoints);
    // Some failpoints are only reached on a node that no trigger can name in advance.
    let target = if rng.ratio(1, 2) {
        &Target::All
    } else {
        target
    };
    let hold = context.outage(rng, true);
    let downtime = context.outage(rng, false);
    let actions: &[Action] = match point {
        Failpoint {
            only_late: true, ..
        } => &[Delay],
        Failpoint { can_fail: true, .. } => {
            &[Kill, PowerLoss, PowerLoss, Pause, Delay, Error, Error]
        }
        _ => &[Kill, PowerLoss, PowerLoss, Pause, Delay, Delay],
    };
    let action = *rng.pick(actions);
    let (times, hold) = match action {
        // Such a failpoint matters only if the cluster has moved on by the end of the delay.
        Delay if point.only_late => (
            50,
            Span {
                min: hold.max,
                max: hold.max * 3,
            },
        ),
        Delay => (*rng.pick(&[1, 1, 20]), hold),
        _ => (1, hold),
    };
    let fault = Box::new(FailpointFault {
        point: Point(point),
        target: NodeTarget(target.clone()),
        action,
        by: action.is_slow().then_some(hold),
        errno: None,
        skip: Number(*rng.pick(&[0, 0, 0, 0, 0, 1])),
        times: Number(times),
        duration,
        restart_after: (!action.is_slow()).then_some(downtime),
    });
    Some(Strike::new(fault, Some(target)))
}

impl PlannedEffects for PlannedFailpointFault {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let by = self.by.unwrap_or_default();
        let strike = match self.action {
            Action::Kill => FailpointAction::Kill,
            Action::PowerLoss => FailpointAction::PowerLoss,
            Action::Pause => FailpointAction::Pause(by),
            Action::Delay => FailpointAction::Delay(by),
            Action::Error => FailpointAction::Error(self.errno.unwrap_or(Errno::Eio)),
        };
        let skip = self.skip.to_u32();
        let times = self.times.to_u32();
        let armed = ArmedFailpoint {
            point: self.point.0.name.to_string(),
            strike,
            skip,
            times,
            restart_after: self.restart_after,
        };
        effects_for_each(self.target.nodes(view), |node| {
            let start = |armed| Effect::Arm { node, armed };
            let end = |armed| Effect::Disarm { node, armed };
            temporary(self.duration, start(armed.clone()), end(armed.clone()))
        })
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            duration: Some(self.duration),
            ..PlannedFacts::default()
        }
    }
}
