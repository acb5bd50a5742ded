//! Defines a configuration of the general search (a model state plus the calls linearized to reach
//! it), and a set of configurations that drops redundant ones.

use crate::{
    bits::{Bits, CountsTable},
    work::SearchMeter,
};
use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

pub(super) type FxMap<K, V> = HashMap<K, V, FxBuildHasher>;

/// The number of model states whose transitions are cached: those with an ID below this value. That
/// is enough for a register with few distinct values.
pub(super) const CACHED_STATES: usize = 14;

/// A configuration: the model state and the linearized calls that result from one way to linearize
/// the history so far.
#[derive(Clone, Debug)]
pub(super) struct Config {
    pub(super) state: u32,
    /// The open calls that have been linearized, as a bit set with one bit (slot) for each open
    /// call.
    pub(super) done: Bits,
    /// The bit set of the open writes that may have been overwritten before any read observed them.
    /// Each can count as linearized or not, whichever is needed later.
    pub(super) free: Bits,
    /// An ID in `CountsTable`. The entry counts the indeterminate calls that have been linearized,
    /// separately for each distinct input.
    pub(super) used: u32,
    /// The index, in the engine's `Trace`, of the last call that was linearized to reach this
    /// configuration.
    pub(super) trace: u32,
    /// The index of the previous configuration with the same state in its `ConfigSet`.
    pub(super) previous: u32,
}

/// The value of `Config::state` that marks a configuration as dominated: another one makes it
/// redundant.
pub(super) const DOMINATED: u32 = u32::MAX;

/// A set of configurations without redundant members. A configuration is redundant (dominated) if
/// every way to continue from it also works from another member.
pub(super) struct ConfigSet {
    pub(super) all: Vec<Config>,
    /// For each of the first `CACHED_STATES` states, the index of the configuration most recently
    /// added with that state.
    pub(super) last: [u32; CACHED_STATES],
    /// For each state beyond the first `CACHED_STATES`, the index of the configuration most
    /// recently added with that state. This map is built only once the set is large.
    pub(super) by_state: FxMap<u32, u32>,
    pub(super) meter: SearchMeter,
}

/// The size below which a set is scanned instead of being indexed by state.
pub(super) const SCAN_MAX: usize = 24;

pub(super) const NO_INDEX: u32 = u32::MAX;

impl Default for ConfigSet {
    fn default() -> ConfigSet {
        ConfigSet {
            all: vec![],
            last: [NO_INDEX; CACHED_STATES],
            by_state: FxMap::default(),
            meter: SearchMeter::default(),
        }
    }
}

impl ConfigSet {
    pub(super) fn clear(&mut self) {
        self.all.clear();
        self.last = [NO_INDEX; CACHED_STATES];
        self.by_state.clear();
    }

    /// Inserts `config` unless a configuration in the set makes it redundant. Marks as `DOMINATED`
    /// the configurations that `config` makes redundant.
    pub(super) fn insert(&mut self, config: Config, observers: &Bits, used: &CountsTable) {
        let state = config.state as usize;
        if state >= CACHED_STATES && self.all.len() < SCAN_MAX {
            for other in self
                .all
                .iter_mut()
                .rev()
                .filter(|other| other.state == config.state)
            {
                if dominates(other, &config, observers, used) {
                    return;
                }
                if dominates(&config, other, observers, used) {
                    other.state = DOMINATED;
                }
            }
            self.all.push(config);
            return;
        }
        let mut at = self.last_in(config.state);
        let mut compared = 0;
        while at != NO_INDEX {
            let other = &mut self.all[at as usize];
            at = other.previous;
            compared += 1;
            if other.state != DOMINATED {
                if dominates(other, &config, observers, used) {
                    return self.meter.add_comparisons(compared);
                }
                if dominates(&config, other, observers, used) {
                    other.state = DOMINATED;
                }
            }
        }
        self.meter.add_comparisons(compared);
        self.push(config);
    }

    /// Inserts `config` without checking for redundant configurations. The caller guarantees that
    /// the check is unnecessary.
    pub(super) fn push(&mut self, mut config: Config) {
        let (at, state) = (self.all.len() as u32, config.state as usize);
        if let Some(last) = self.last.get_mut(state) {
            config.previous = std::mem::replace(last, at);
        } else if at as usize >= SCAN_MAX {
            config.previous = self.last_in(config.state);
            self.by_state.insert(config.state, at);
        }
        self.all.push(config);
    }

    /// Returns the index of the most recently added configuration whose model state is `state`, or
    /// `NO_INDEX` if there is none.
    pub(super) fn last_in(&mut self, state: u32) -> u32 {
        if let Some(last) = self.last.get(state as usize) {
            return *last;
        }
        if self.by_state.is_empty() {
            for (at, config) in self
                .all
                .iter_mut()
                .enumerate()
                .filter(|(_, config)| config.state as usize >= CACHED_STATES)
            {
                config.previous = self
                    .by_state
                    .insert(config.state, at as u32)
                    .unwrap_or(NO_INDEX);
            }
        }
        self.by_state.get(&state).copied().unwrap_or(NO_INDEX)
    }

    pub(super) fn is_undominated(&self, index: usize) -> bool {
        self.all[index].state != DOMINATED
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Moves the configurations that are not marked as `DOMINATED` (redundant) to `into`, in order
    /// of insertion, and clears the set.
    pub(super) fn drain_into(&mut self, into: &mut Vec<Config>) {
        into.clear();
        into.extend(
            self.all
                .drain(..)
                .filter(|config| config.state != DOMINATED),
        );
        self.clear();
    }
}

/// Returns whether `a` makes `b` redundant: every way to linearize the remaining calls from `b`
/// also works from `a`. Both must have the same state.
#[inline(always)]
pub(super) fn dominates(a: &Config, b: &Config, observers: &Bits, used: &CountsTable) -> bool {
    // The first word usually settles it.
    dominates_in_word(0, a, b, observers) && dominates_in_rest(a, b, observers, used)
}

#[inline(always)]
pub(super) fn dominates_in_word(word: usize, a: &Config, b: &Config, observers: &Bits) -> bool {
    let differ = (a.done.word(word) ^ b.done.word(word)) | (a.free.word(word) ^ b.free.word(word));
    differ & !a.free.word(word) & !(observers.word(word) & a.done.word(word)) == 0
}

pub(super) fn dominates_in_rest(
    a: &Config,
    b: &Config,
    observers: &Bits,
    used: &CountsTable,
) -> bool {
    let words = a.done.words().max(b.done.words()).max(b.free.words());
    used.within(a.used, b.used) && (1..words).all(|word| dominates_in_word(word, a, b, observers))
}
