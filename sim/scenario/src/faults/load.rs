//! The `load` faults, which raise the clients' request rate or pause their requests.

use super::{
    Aim, Draw, Family, Fault, Kind, KindInfo, LeavableSpike, PlannedEffects, PlannedFacts, Reduce,
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect},
    language::arguments,
    values::{Number, Span},
};
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Multiplies the clients' request rate by shortening the waits between their operations.
    pub(crate) struct Spike => PlannedSpike, "a load change" {
        /// the factor by which the request rate is multiplied. 100 also cuts short the waits in progress
        times: Number<2, 100>,
        /// a shorter timeout for the operations that start during the spike, except commands. A
        /// client then stays with a silent node, which collects abandoned requests
        timeout: Option<Duration>,
        /// a client returns to its usual rate while this many of its writes in a row have failed.
        /// Commands do not
        max_failed_writes: Option<Number<1, 1_000_000>>,
        /// the duration of the spike
        duration ["for"]: Span,
    }
    check |args, check| {
        if args.timeout.is_some_and(|timeout| timeout.is_zero()) {
            check.error("timeout", "`timeout` must be greater than 0");
        }
    }
}

arguments! {
    /// Stops clients from starting operations. Operations in progress continue.
    pub(crate) struct Idle => PlannedIdle, "a load change" {
        /// the duration of the idle period
        duration ["for"]: Span,
    }
}

impl Kind for Spike {
    const NAME: &'static str = "load-spike";
    const INFO: KindInfo = KindInfo::new(
        Family::Load,
        Aim::PLAIN.costly(),
        "load: { spike: { times: 10, for: 2s } }",
    );
}

impl Draw for Spike {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Spike {
            times: Number(*rng.pick(&[2, 10, 50])),
            timeout: None,
            max_failed_writes: None,
            duration: Span::millis(500, 3_000),
        }
    }
}

impl Reduce for Spike {}

impl Kind for Idle {
    const NAME: &'static str = "load-idle";
    const INFO: KindInfo = KindInfo::new(Family::Load, Aim::PLAIN, "load: { idle: { for: 3s } }");
}

impl Draw for Idle {
    fn draw(_rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Idle {
            duration: Span::millis(500, 4_000),
        }
    }
}

impl Reduce for Idle {}

/// Returns a fault that multiplies the clients' request rate by `times` for `duration`. If `times`
/// is 0, the fault stops clients from starting operations.
pub(super) fn of_phase(times: u32, duration: Duration) -> Box<dyn Fault> {
    let duration = Span::fixed(duration);
    match times {
        0 => Box::new(Idle { duration }),
        times => Box::new(Spike {
            times: Number(times.into()),
            timeout: None,
            max_failed_writes: None,
            duration,
        }),
    }
}

/// Returns a fault that stops clients from starting operations for `duration`.
pub(crate) fn idle(duration: Duration) -> Box<dyn Fault> {
    of_phase(0, duration)
}

fn change_effects(times: u32, duration: Duration) -> Vec<(Duration, Effect)> {
    vec![
        (Duration::ZERO, Effect::Load { times }),
        (duration, Effect::RestoreLoad { times }),
    ]
}

impl PlannedEffects for PlannedSpike {
    fn effects(&self, _view: &ClusterView) -> Vec<(Duration, Effect)> {
        change_effects(self.times.to_u32(), self.duration)
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            client_timeout: self.timeout,
            leavable_spike: self.max_failed_writes.map(|limit| LeavableSpike {
                failed_writes: limit.to_u32(),
                times: self.times.to_u32(),
            }),
            ..PlannedFacts::default()
        }
    }
}

impl PlannedEffects for PlannedIdle {
    fn effects(&self, _view: &ClusterView) -> Vec<(Duration, Effect)> {
        change_effects(0, self.duration)
    }
}
