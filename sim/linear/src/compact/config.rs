//! The configurations (partial linearizations) of the compact search, which stores each set of
//! calls as a `u64` bit mask.

use super::transitions::WORD;
use crate::{bits::ones, work::SearchMeter};

pub(super) const NO_INDEX: u32 = u32::MAX;

#[derive(Clone, Copy)]
pub(super) struct Config {
    /// The pending calls that have been linearized, as a bit mask with one bit for each pending
    /// call.
    pub(super) done: u64,
    /// The bit mask of the pending writes that may have been overwritten before any read observed
    /// them. The search may later treat each of these writes as either linearized or not.
    pub(super) free: u64,
    /// The last step of this configuration's linearization, as an index into the trace.
    pub(super) trace: u32,
    /// The index of the previous configuration with the same state in its `ConfigSet`.
    pub(super) previous: u32,
    pub(super) state: u8,
    /// Whether this configuration is redundant: every way to linearize the remaining calls from
    /// this configuration also works from another one.
    pub(super) dominated: bool,
}

impl Config {
    /// Returns whether `self` makes `other` redundant: every way to linearize the remaining calls
    /// from `other` also works from `self`. Both must have the same state.
    #[inline]
    fn dominates(&self, other: &Config, observers: u64) -> bool {
        let differ = (self.done ^ other.done) | (self.free ^ other.free);
        differ & !self.free & !(observers & self.done) == 0
    }
}

/// A set of configurations without redundant ones. A configuration is redundant if every way to
/// linearize the remaining calls from it also works from another one in the set.
pub(super) struct ConfigSet {
    pub(super) all: Vec<Config>,
    /// For each state, the index in `all` of the configuration most recently added with that state.
    /// An entry is valid only if the state's bit is set in `states`.
    last: [u32; WORD],
    states: u64,
    pub(super) meter: SearchMeter,
}

impl ConfigSet {
    pub(super) fn new() -> ConfigSet {
        ConfigSet {
            all: vec![],
            last: [NO_INDEX; WORD],
            states: 0,
            meter: SearchMeter::default(),
        }
    }

    pub(super) fn clear(&mut self) {
        self.all.clear();
        ones(0, std::mem::take(&mut self.states))
            .for_each(|state| self.last[state as usize] = NO_INDEX);
    }

    /// Returns whether a configuration in the set makes `config` redundant. Also marks as
    /// `dominated` the configurations that `config` makes redundant.
    #[inline]
    fn is_dominated(&mut self, config: &Config, observers: u64) -> bool {
        let mut at = self.last[config.state as usize];
        let mut compared = 0;
        while let Some(other) = self.all.get_mut(at as usize) {
            at = other.previous;
            compared += 1;
            if other.dominated {
                continue;
            }
            if other.dominates(config, observers) {
                self.meter.add_comparisons(compared);
                return true;
            }
            other.dominated = config.dominates(other, observers);
        }
        self.meter.add_comparisons(compared);
        false
    }

    #[inline]
    pub(super) fn push(&mut self, mut config: Config) {
        self.states |= 1 << config.state;
        config.previous =
            std::mem::replace(&mut self.last[config.state as usize], self.all.len() as u32);
        self.all.push(config);
    }

    #[inline]
    pub(super) fn insert(&mut self, config: Config, observers: u64) {
        if !self.is_dominated(&config, observers) {
            self.push(config);
        }
    }
}
