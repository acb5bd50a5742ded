//! The `crash-loop` fault: processes crash repeatedly, soon after each start.

use super::{
    Aim, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, PlannedFacts, Reduce,
    kill::{Kill, kill_effect},
};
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
    /// Kills and restarts nodes repeatedly.
    pub(crate) struct CrashLoop => PlannedCrashLoop, "a crash loop" {
        /// the nodes to kill
        target: NodeTarget,
        /// the time from each restart to the next kill
        up: Span = Span::millis(500, 500),
        /// the time from each kill to the restart
        down: Span = Span::millis(100, 100),
        /// whether to cut the host's power instead of sending SIGKILL
        power_loss: bool = false,
        /// the duration of the loop
        duration ["for"]: Span,
    }
    check |args, check| {
        if args.up.min.is_zero() {
            check.error("up", "`up` must be greater than 0");
        }
    }
}

/// The maximum number of crashes in one loop.
const CRASHES_MAX: u32 = 1_000;

impl Kind for CrashLoop {
    const NAME: &'static str = "crash-loop";
    const INFO: KindInfo = KindInfo {
        includes: &[Kill::NAME],
        ..KindInfo::new(
            Family::Process,
            Aim::CRASH,
            "crash-loop: { target: one, up: 400ms, down: 100ms, for: 5s }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            need: Some(super::need::of_crash(self.power_loss)),
            ..FaultFacts::default()
        }
    }
}

impl Draw for CrashLoop {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        CrashLoop {
            target: NodeTarget(
                rng.pick(&[Target::One, Target::LEADER, Target::Minority])
                    .clone(),
            ),
            up: *rng.pick(&[Span::millis(10, 200), Span::millis(100, 1_200)]),
            down: Span::millis(0, 400),
            power_loss: rng.ratio(1, 2),
            duration: Span::millis(500, 5_000),
        }
    }
}

impl Reduce for CrashLoop {
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        let weaker = CrashLoop {
            power_loss: false,
            ..self.clone()
        };
        self.power_loss.then(|| Box::new(weaker) as _)
    }
}

impl PlannedEffects for PlannedCrashLoop {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let nodes = self.target.nodes(view);
        let mut at = Duration::ZERO;
        let mut effects = Vec::new();
        for _ in 0..CRASHES_MAX {
            for &node in &nodes {
                effects.push((at, kill_effect(node, self.power_loss)));
                effects.push((at + self.down, Effect::Boot { node }));
            }
            at += self.down + self.up;
            if at >= self.duration {
                break;
            }
        }
        effects
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            duration: Some(self.duration + self.down),
            ..PlannedFacts::default()
        }
    }
}
