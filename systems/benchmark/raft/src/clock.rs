//! Time and randomness.

use crate::bug::Bug;
use std::{
    hash::{BuildHasher, RandomState},
    sync::LazyLock,
    time::{Duration, Instant, UNIX_EPOCH},
};

pub fn wall() -> Duration {
    UNIX_EPOCH.elapsed().unwrap_or_default()
}

pub fn monotonic() -> Duration {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    START.elapsed()
}

pub fn for_elections() -> Duration {
    if Bug::ElectionTimerOnWallClock.on() {
        wall()
    } else {
        monotonic()
    }
}

pub fn for_latency() -> Duration {
    if Bug::NegativeLatencyPanics.on() {
        wall()
    } else {
        monotonic()
    }
}

pub fn random() -> u64 {
    RandomState::new().hash_one(0)
}
