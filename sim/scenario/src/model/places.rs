//! The places of a test program, and the choice of those at which a seed holds threads.
//!
//! The places come from the profiles of a test's undisturbed runs. A seed takes one to three of
//! them, and half of the seeds also hold the exit. Three quarters of the choices go to contended
//! places, at which several threads used one address and one of them wrote.
//!
//! A quarter of the seeds instead make one thread late, or half of them if the longest stall
//! exceeds the usual limit.

use serde::{Deserialize, Serialize};
use squall_collections::Collect;
use squall_history::{
    EXIT_PLACE, Entry, Hold, Notice, PlaceProfile, REPLY_PLACE, ReachedPlace, SeededStream,
    Sharing, TIMER_PLACE, USUAL_STALL_MAX, is_event_place, stalls, stream,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The number of places of a schedule. Each entry is equally likely.
const DEPTHS: [usize; 5] = [1, 1, 2, 2, 3];

/// The microseconds for which a hold outlasts idle threads, if it does.
const WAITS: [u64; 3] = [100, 400, 2_000];

/// The factor by which the arrivals at a hot place may exceed those that were counted.
const HOT_FACTOR: u32 = 8;

/// 2^64 divided by the golden ratio. Its multiples cover a range evenly, from any start.
const GOLDEN_STEP: u64 = 0x9e37_79b9_7f4a_7c15;

const RIVALS_MAX: usize = 3;

/// The places that the undisturbed runs of a test have reached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Places {
    profile: PlaceProfile,
    /// The holds of the one seed to which this has been reduced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    chosen: Option<Vec<Hold>>,
    /// The result of [`Places::late_hold`] for that seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    late: Option<Hold>,
}

/// Returns the percentage of the choices that go to all places like this one.
fn share(place: &ReachedPlace) -> u64 {
    match (place.sharing, place.is_library) {
        (Sharing::Contended, false) => 55,
        (Sharing::Contended, true) => 20,
        (Sharing::Shared, false) => 14,
        (Sharing::Private, false) => 8,
        (Sharing::Shared | Sharing::Private, true) => 3,
    }
}

/// Returns the names of the places at which a run has held a thread.
pub fn held_places(history: &[Entry]) -> BTreeSet<String> {
    let all = stalls(history).filter_map(|(.., stall)| stall.place);
    all.filter(|name| name != EXIT_PLACE).collect_set()
}

impl Places {
    /// Adds the profile in `history`, if it has one.
    pub fn add(&mut self, history: &[Entry]) {
        for entry in history {
            if let Some(Notice::Profile { profile, .. }) = entry.what.notice() {
                self.add_profile(*profile.clone());
            }
        }
    }

    /// Adds the places of other runs of the same test.
    pub fn merge(&mut self, other: Places) {
        self.add_profile(other.profile);
    }

    fn add_profile(&mut self, other: PlaceProfile) {
        let own = &mut self.profile;
        own.is_concurrent |= other.is_concurrent;
        own.is_interpreted |= other.is_interpreted;
        own.has_delayed_exit |= other.has_delayed_exit;
        own.unexplored_runtime = own.unexplored_runtime.take().or(other.unexplored_runtime);
        own.leaks = Vec::from_iter(own.leaks.drain(..).chain(other.leaks).collect_set());
        let indexes = own
            .places
            .iter()
            .map(|place| place.name.clone())
            .zip(0..)
            .collect_map();
        for place in other.places {
            let Some(&index) = indexes.get(&place.name) else {
                own.places.push(place);
                continue;
            };
            let known: &mut ReachedPlace = &mut own.places[index];
            known.arrivals = known.arrivals.max(place.arrivals);
            known.sharing = known.sharing.max(place.sharing);
            known.is_hot |= place.is_hot;
            for rival in place.rivals {
                if known.rivals.len() < RIVALS_MAX && !known.rivals.contains(&rival) {
                    known.rivals.push(rival);
                }
            }
        }
    }

    /// Returns the number of places.
    pub fn len(&self) -> usize {
        self.profile.places.len()
    }

    /// Returns true if there is no place.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns true if the test has no places other than timers and replies.
    pub fn has_only_events(&self) -> bool {
        self.profile
            .places
            .iter()
            .all(|place| is_event_place(&place.name))
    }

    /// Returns whether the test polls for a reply.
    pub fn has_replies(&self) -> bool {
        self.profile
            .places
            .iter()
            .any(|place| place.name == REPLY_PLACE)
    }

    /// Returns whether a profile has delayed the exit for a thread that had not started.
    pub fn has_delayed_exit(&self) -> bool {
        self.profile.has_delayed_exit
    }

    /// Returns whether the test's own code had several threads or goroutines.
    pub fn is_concurrent(&self) -> bool {
        self.profile.is_concurrent
    }

    /// Returns the name of a runtime that had several threads, but whose programs have no places.
    pub fn unexplored_runtime(&self) -> Option<&str> {
        self.profile.unexplored_runtime.as_deref()
    }

    /// Returns the lines at which goroutines were still blocked in a send after the test had ended.
    pub fn leaks(&self) -> &[String] {
        &self.profile.leaks
    }

    pub(crate) fn is_interpreted(&self) -> bool {
        self.profile.is_interpreted
    }

    /// Returns only what is needed to plan `seed`.
    pub(crate) fn for_seed(&self, seed: u64) -> Places {
        Places {
            profile: PlaceProfile {
                places: Vec::new(),
                leaks: Vec::new(),
                unexplored_runtime: self.profile.unexplored_runtime.clone(),
                ..self.profile
            },
            chosen: Some(self.holds(seed)),
            late: self.late_hold(seed),
        }
    }

    /// Returns whether `seed` makes a thread late, if `max` is the longest stall.
    pub fn is_late(&self, seed: u64, max: Duration) -> bool {
        let period = if max > USUAL_STALL_MAX { 2 } else { 4 };
        seed % period == period - 1 && self.late_hold(seed).is_some()
    }

    /// Returns the places with which `seed` holds its late thread only while others can run.
    pub fn without_lateness(&self, seed: u64) -> Places {
        let mut all = self.for_seed(seed);
        let punctual = |hold| Hold {
            wait: None,
            is_late: false,
            ..hold
        };
        all.chosen = Some(Vec::from_iter(all.late.take().map(punctual)));
        all
    }

    /// Returns the one arrival that `seed` holds if it [is late](Self::is_late). A timer does not care
    /// which data a thread uses, so all of the test's own places are equally likely. A third of the
    /// seeds choose in libraries instead, since a pool's worker may run no other code.
    pub(crate) fn late_hold(&self, seed: u64) -> Option<Hold> {
        if self.chosen.is_some() {
            return self.late.clone();
        }
        let all = &self.profile.places;
        let is_preferred = |place: &ReachedPlace| place.is_library == (seed / 4 % 3 == 2);
        let has_preferred = all.iter().any(is_preferred);
        let choice = Vec::from_iter(
            all.iter()
                .filter(|place| !has_preferred || is_preferred(place)),
        );
        let fraction = (seed / 2).wrapping_mul(GOLDEN_STEP) >> 32;
        let place = choice.get(((fraction * choice.len() as u64) >> 32) as usize)?;
        let mut hold = draw_hold(place, &mut stream(seed, "test late hold"));
        hold.arrival.get_or_insert(1);
        hold.is_late = true;
        Some(hold)
    }

    /// Returns the schedule of `seed`, which is never empty.
    pub(crate) fn holds(&self, seed: u64) -> Vec<Hold> {
        if let Some(chosen) = &self.chosen {
            return chosen.clone();
        }
        let rng = &mut stream(seed, "test holds");
        let all = &self.profile.places;
        // Consecutive seeds start from different places, so few of them cover all the likely ones.
        let mut indexes = Vec::from_iter(self.weighted(seed.wrapping_mul(GOLDEN_STEP)));
        for _ in 1..*rng.pick(&DEPTHS) {
            let rival = indexes.last().and_then(|last| self.near_rival(*last, rng));
            let next = rival.filter(|_| rng.ratio(1, 2));
            let next = next.or_else(|| self.weighted(rng.bits()));
            indexes.extend(next.filter(|index| !indexes.contains(index)));
        }
        let mut holds = Vec::from_iter(indexes.iter().map(|index| draw_hold(&all[*index], rng)));
        if rng.ratio(1, 2) || holds.is_empty() {
            holds.push(Hold {
                at: EXIT_PLACE.to_string(),
                ..Hold::default()
            });
        }
        holds
    }

    /// Returns the index of the place at `fraction / 2^64` of the total weight.
    fn weighted(&self, fraction: u64) -> Option<usize> {
        let mut classes = BTreeMap::<u64, Vec<usize>>::new();
        for (index, place) in self.profile.places.iter().enumerate() {
            classes.entry(share(place)).or_default().push(index);
        }
        let mut rest = (fraction >> 32) * classes.keys().sum::<u64>();
        classes.iter().rev().find_map(|(share, members)| {
            let position = (rest / share * members.len() as u64) >> 32;
            rest = rest.saturating_sub(share << 32);
            members.get(position as usize).copied()
        })
    }

    /// Returns a rival of a place, or one of the places that follow that rival.
    fn near_rival(&self, index: usize, rng: &mut SeededStream) -> Option<usize> {
        let all = &self.profile.places;
        let rivals = Some(&all[index].rivals).filter(|rivals| !rivals.is_empty())?;
        let name = rng.pick(rivals);
        let start = all.iter().position(|place| place.name == *name)?;
        let mut following =
            (start..all.len()).filter(|index| share(&all[*index]) >= share(&all[start]));
        following.nth(rng.below(3) as usize)
    }
}

fn draw_hold(place: &ReachedPlace, rng: &mut SeededStream) -> Hold {
    let counted = u64::from(place.arrivals.max(1));
    let arrival = match rng.below(10) {
        0..5 => None,
        5 | 6 => Some(1),
        7 => Some(counted - rng.below(counted.min(2))),
        8 if place.is_hot => Some(rng.in_range(1..=counted * u64::from(HOT_FACTOR))),
        _ => Some(rng.in_range(1..=counted)),
    };
    // The thread that a timer wakes may be the only one.
    let waits = (arrival.is_some() && rng.ratio(1, 2)) || place.name == TIMER_PLACE;
    Hold {
        at: place.name.clone(),
        arrival: arrival.map(|arrival| arrival as u32),
        wait: waits.then(|| Duration::from_micros(*rng.pick(&WAITS))),
        is_late: false,
        rivals: place.rivals.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn places(contended: usize, private: usize) -> Places {
        let place = |number| ReachedPlace {
            name: format!("f#{number}"),
            arrivals: 2,
            sharing: if number < contended {
                Sharing::Contended
            } else {
                Sharing::Private
            },
            ..ReachedPlace::default()
        };
        let mut all = Places::default();
        all.profile.places = (0..contended + private).map(place).collect();
        all
    }

    #[test]
    fn a_few_seeds_cover_the_contended_places_among_many_others() {
        let all = places(10, 500);
        for first in [0, 1_000, u64::MAX - 30] {
            let starts = (first..first + 21).map(|seed| all.holds(seed).remove(0).at);
            let starts = BTreeSet::from_iter(starts);
            assert!((0..10).all(|number| starts.contains(&format!("f#{number}"))));
        }
    }

    #[test]
    fn a_third_of_the_late_threads_wait_in_a_library() {
        let mut all = places(0, 10);
        all.profile.places[0].is_library = true;
        let late = (0..120).filter(|seed| all.is_late(*seed, USUAL_STALL_MAX));
        let in_library = late.filter(|seed| all.late_hold(*seed).unwrap().at == "f#0");
        assert_eq!(in_library.count(), 10);
    }

    #[test]
    fn some_seeds_make_a_thread_late_at_any_place() {
        let all = places(2, 8);
        for (millis, seeds) in [(8, 64), (100, 32)] {
            let is_late = |seed: &u64| {
                all.for_seed(*seed)
                    .is_late(*seed, Duration::from_millis(millis))
            };
            let late = Vec::from_iter(
                (0..seeds)
                    .filter(is_late)
                    .filter_map(|seed| all.late_hold(seed)),
            );
            let names = BTreeSet::from_iter(late.iter().map(|hold| &hold.at));
            assert_eq!((late.len(), names.len()), (16, 10));
        }
        assert!(!places(0, 0).is_late(3, USUAL_STALL_MAX));
        let control = all.without_lateness(3);
        assert!(!control.is_late(3, USUAL_STALL_MAX));
        assert_eq!(control.holds(3)[0].at, all.late_hold(3).unwrap().at);
    }

    #[test]
    fn a_schedule_has_one_to_three_places_and_sometimes_the_exit() {
        let all = places(10, 10);
        let mut shapes = BTreeSet::new();
        for seed in 0..100 {
            let holds = all.for_seed(seed).holds(seed);
            let exits = holds.iter().filter(|hold| hold.at == EXIT_PLACE).count();
            shapes.insert((holds.len() - exits, exits));
        }
        let expected = [(1, 0), (1, 1), (2, 0), (2, 1), (3, 0), (3, 1)];
        assert_eq!(shapes, expected.into());
        assert_eq!(places(0, 0).holds(1)[0].at, EXIT_PLACE);
    }
}
