//! The `clock` faults.
//!
//! Each host has a monotonic clock, which drives its timers, and a wall clock, on which
//! correctness should not depend.
//!
//! | Fault    | Wall clock                  | Monotonic clock                  |
//! | -------- | --------------------------- | -------------------------------- |
//! | `skew`   | offset temporarily          | unchanged                        |
//! | `jump`   | offset permanently          | unchanged                        |
//! | `strobe` | jumps back and forth        | unchanged                        |
//! | `drift`  | follows the monotonic clock | too fast or slow, temporarily    |
//! | `leap`   | follows the monotonic clock | jumps ahead, as after a suspend  |
//! | `reset`  | set to the true time        | runs at the correct rate         |

use super::{
    Aim, Draw, Family, Kind, KindInfo, PlannedEffects, PlannedFacts, Reduce, common_target,
    effects_for_each,
};
use crate::{
    Profile, Service,
    effect::{ClockChange, ClusterView, Effect},
    language::arguments,
    target::{PlannedTarget, Target},
    values::{Range, RateError, Shift, Span},
};
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Offsets wall clocks temporarily.
    pub(crate) struct Skew => PlannedSkew, "a clock fault" {
        /// the nodes or clients whose clocks are affected. Built-in clients ignore the wall clock,
        /// but client programs can read it
        target: Target,
        /// the offset; a negative one sets the clock back
        by: Shift,
        /// the duration of the fault
        duration ["for"]: Span,
    }
}

arguments! {
    /// Moves wall clocks forward or back permanently.
    pub(crate) struct Jump => PlannedJump, "a clock fault" {
        /// the nodes or clients whose clocks are affected. Built-in clients ignore the wall clock,
        /// but client programs can read it
        target: Target,
        /// the offset; a negative one sets the clock back
        by: Shift,
    }
}

arguments! {
    /// Moves wall clocks back and forth rapidly.
    pub(crate) struct Strobe => PlannedStrobe, "a clock fault" {
        /// the nodes or clients whose clocks are affected. Built-in clients ignore the wall clock,
        /// but client programs can read it
        target: Target,
        /// the size of each jump; if it is negative, the first jump is backwards
        by: Shift,
        /// the interval between jumps
        period: Duration = Duration::from_millis(50),
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check |args, check| {
        if args.period < Duration::from_millis(1) {
            check.error("period", "`period` must be at least 1ms");
        }
    }
}

arguments! {
    /// Makes monotonic clocks, and therefore all timers, run too fast or too slow.
    pub(crate) struct Drift => PlannedDrift, "a clock fault" {
        /// the nodes or clients whose clocks are affected
        target: Target,
        /// the error in the clock's rate, from -10% (slow) to 10% (fast)
        rate: RateError,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check |args, check| {
        if args.rate.0.min < -DRIFT_MAX_PPM || args.rate.0.max > DRIFT_MAX_PPM {
            check.error("rate", "`rate` must be between -10% and 10%");
        }
    }
}

arguments! {
    /// Moves monotonic clocks forward, as when a suspended machine resumes. Timers that become due
    /// fire at once.
    pub(crate) struct Leap => PlannedLeap, "a clock fault" {
        /// the nodes or clients whose clocks are affected
        target: Target,
        /// the size of the leap
        by: Span,
    }
}

arguments! {
    /// Corrects clocks: the wall clock shows the true time, and the monotonic clock runs at the
    /// correct rate.
    pub(crate) struct Reset => PlannedReset, "a clock fault" {
        /// the nodes or clients whose clocks are corrected
        target: Target,
    }
}

/// The maximum clock rate error, in parts per million. Real oscillators are far more accurate, so a
/// system may rely on this bound.
const DRIFT_MAX_PPM: i64 = 100_000;

/// The range of durations of randomly generated (swarm) clock faults.
const SWARM_DURATION: Span = Span::millis(500, 5_000);

/// Returns a range of clock offsets from -N to +N seconds, where N is chosen at random from 1, 10
/// and 3600.
fn shift(rng: &mut SeededStream) -> Shift {
    let nanos = *rng.pick(&[1, 10, 3600]) * 1_000_000_000;
    Shift(Range {
        min: -nanos,
        max: nanos,
    })
}

impl Kind for Skew {
    const NAME: &'static str = "clock-skew";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Clock,
            Aim::PLAIN,
            "clock: { skew: { target: minority, by: -10s..10s, for: 5s } }",
        )
    };
}

impl Draw for Skew {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Skew {
            target: common_target(rng),
            by: shift(rng),
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Skew {}

impl Kind for Jump {
    const NAME: &'static str = "clock-jump";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Clock,
            Aim::PLAIN.weights([4, 4, 3]),
            "clock: { jump: { target: leader, by: -6s } }",
        )
    };
}

impl Draw for Jump {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Jump {
            target: common_target(rng),
            by: shift(rng),
        }
    }
}

impl Reduce for Jump {}

impl Kind for Strobe {
    const NAME: &'static str = "clock-strobe";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Clock,
            Aim::PLAIN,
            "clock: { strobe: { target: leader, by: 500ms, period: 20ms, for: 2s } }",
        )
    };
}

impl Draw for Strobe {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Strobe {
            target: common_target(rng),
            by: shift(rng),
            period: Duration::from_millis(50),
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Strobe {}

impl Kind for Drift {
    const NAME: &'static str = "clock-drift";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Clock,
            Aim::PLAIN,
            "clock: { drift: { target: one, rate: -10%..10%, for: 5s } }",
        )
    };
}

impl Draw for Drift {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let rate = RateError(Range {
            min: -DRIFT_MAX_PPM,
            max: DRIFT_MAX_PPM,
        });
        Drift {
            target: common_target(rng),
            rate,
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Drift {}

impl Kind for Leap {
    const NAME: &'static str = "clock-leap";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Clock,
            Aim::PLAIN,
            "clock: { leap: { target: leader, by: 1s..4s } }",
        )
    };
}

impl Draw for Leap {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Leap {
            target: common_target(rng),
            by: Span::millis(0, *rng.pick(&[300, 2_000, 8_000])),
        }
    }
}

impl Reduce for Leap {}

impl Kind for Reset {
    const NAME: &'static str = "clock-reset";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Clock,
            Aim::PLAIN,
            "clock: { reset: { target: all } }",
        )
    };
}

impl Draw for Reset {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Reset {
            target: common_target(rng),
        }
    }
}

impl Reduce for Reset {}

/// Returns the effects that apply `changes` to the clocks of each target.
fn change_effects(
    target: &PlannedTarget,
    view: &ClusterView,
    changes: &[(Duration, ClockChange)],
) -> Vec<(Duration, Effect)> {
    effects_for_each(target.resolve(view), |party| {
        let effect = |&(at, change)| (at, Effect::Clock { party, change });
        changes.iter().map(effect).collect()
    })
}

impl PlannedEffects for PlannedSkew {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let changes = [
            (Duration::ZERO, ClockChange::Wall(self.by)),
            (self.duration, ClockChange::Wall(-self.by)),
        ];
        change_effects(&self.target, view, &changes)
    }
}

impl PlannedEffects for PlannedJump {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        change_effects(
            &self.target,
            view,
            &[(Duration::ZERO, ClockChange::Wall(self.by))],
        )
    }
}

impl PlannedEffects for PlannedStrobe {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let times = (self.duration.as_nanos() / self.period.as_nanos().max(1)) as u32 / 2 * 2 + 2;
        let change = |i: u32| {
            (
                self.period * i,
                ClockChange::Wall(if i.is_multiple_of(2) {
                    self.by
                } else {
                    -self.by
                }),
            )
        };
        change_effects(
            &self.target,
            view,
            &(0..times).map(change).collect::<Vec<_>>(),
        )
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            duration: Some(self.duration + 2 * self.period),
            ..PlannedFacts::default()
        }
    }
}

impl PlannedEffects for PlannedDrift {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        change_effects(
            &self.target,
            view,
            &[
                (Duration::ZERO, ClockChange::Rate(self.rate)),
                (self.duration, ClockChange::Rate(0)),
            ],
        )
    }
}

impl PlannedEffects for PlannedLeap {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        change_effects(
            &self.target,
            view,
            &[(Duration::ZERO, ClockChange::Leap(self.by))],
        )
    }
}

impl PlannedEffects for PlannedReset {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        change_effects(&self.target, view, &[(Duration::ZERO, ClockChange::Reset)])
    }
}
