//! Records the places that a run reaches. Each arrival costs real time, so only the first ones of
//! each thread are counted.

use super::{
    sampling::Interest,
    schedule::Arrival,
    sharing::{Datum, SharedData},
};
use crate::linux::tracee::{SiteKind, Use};
use squall_collections::DynSort;
use squall_effect::StallPoint;
use squall_history::{PlaceProfile, ReachedPlace, Sharing};
use std::collections::{BTreeMap, BTreeSet};

/// The number of arrivals in a run after which each place gets only the allowance of a library.
const ARRIVALS_MAX: u32 = 6_000;

/// A place loses its breakpoint once the test runner has reached it this many times.
const IGNORED_MAX: u32 = 32;

/// The nanoseconds by which a profile delays an exit, so that further threads reach their places.
pub(super) const PROFILE_LINGER: u64 = 1_000_000;

/// The most timers, and the most replies, that are counted.
const EVENTS_MAX: u32 = 128;

/// The most places of a profile, and the most rivals of a place.
const PLACES_MAX: usize = 1_000;
const RIVALS_MAX: usize = 3;

#[derive(Default)]
pub(super) struct Profiler {
    pub(super) profile: PlaceProfile,
    indexes: BTreeMap<String, usize>,
    /// The arrivals of each actor at each place.
    visits: BTreeMap<(usize, u64), u32>,
    arrivals: u32,
    /// The arrivals of the test runner at each place.
    ignored: BTreeMap<String, u32>,
    pub(super) sharing: SharedData<usize>,
    /// The actors that have run the program's own code.
    actors: BTreeSet<u64>,
    /// The lock that each actor used last.
    locks: BTreeMap<u64, Datum>,
}

impl Profiler {
    /// Notes a process that can race. Unless it has started threads, its places must show that it
    /// does: a fork may only execute another program, and a goroutine may run alone.
    pub(super) fn note_process(&mut self, unexplored_runtime: Option<&str>, has_threads: bool) {
        self.profile.is_concurrent |= has_threads;
        if let Some(name) = unexplored_runtime {
            self.profile.unexplored_runtime = Some(name.to_string());
        }
    }

    /// Notes an arrival that the tested code has not caused.
    pub(super) fn ignore(&mut self, name: &str) -> Interest {
        let count = self.ignored.entry(name.to_string()).or_default();
        *count += 1;
        if *count < IGNORED_MAX {
            Interest::Rest
        } else {
            Interest::Drop
        }
    }

    /// Returns whether a thread has run the program's own code.
    pub(super) fn has_seen(&self, thread: u32) -> bool {
        self.actors.contains(&thread.into())
    }

    /// Counts a timer or a reply.
    pub(super) fn count_event(&mut self, name: &str) -> Interest {
        let places = &mut self.profile.places;
        let index = *self.indexes.entry(name.to_string()).or_insert(places.len());
        if index == places.len() {
            let name = name.to_string();
            places.push(ReachedPlace {
                name,
                ..ReachedPlace::default()
            });
        }
        let place = &mut places[index];
        place.arrivals += 1;
        place.is_hot = place.arrivals >= EVENTS_MAX;
        if place.is_hot {
            Interest::Drop
        } else {
            Interest::Keep
        }
    }

    /// Counts an arrival, whose access is to `datum`.
    pub(super) fn arrive(&mut self, arrival: &Arrival, datum: Option<Datum>) -> Interest {
        let (places, actor) = (&mut self.profile.places, arrival.actor);
        let index = *self
            .indexes
            .entry(arrival.name.to_string())
            .or_insert(places.len());
        let is_lock = matches!(
            arrival.kind,
            SiteKind::Point(StallPoint::Locks | StallPoint::Atomics)
        );
        let synchronizes = is_lock || arrival.kind == SiteKind::Spawn;
        if index == places.len() {
            places.push(ReachedPlace {
                name: arrival.name.to_string(),
                is_library: arrival.is_library,
                sharing: if synchronizes {
                    Sharing::Shared
                } else {
                    Sharing::Private
                },
                ..ReachedPlace::default()
            });
        }
        let mut access = datum.zip(arrival.access.map(|it| it.1));
        if arrival.kind == SiteKind::Spawn {
            self.sharing.note_spawn(actor);
        } else if is_lock {
            // The place after an unlock has no address of its own.
            self.locks.extend(access.map(|it| (actor, it.0)));
            access = self.locks.get(&actor).map(|it| (*it, Use::Atomic));
        }
        if let Some(access) = access {
            self.sharing.note(index, actor, access);
        }
        self.actors.extend((!arrival.is_library).then_some(actor));
        let (place, visits) = (
            &mut places[index],
            self.visits.entry((index, actor)).or_default(),
        );
        (place.arrivals, *visits, self.arrivals) =
            (place.arrivals + 1, *visits + 1, self.arrivals + 1);
        let (each, total) = match synchronizes || self.sharing.is_contended(index) {
            _ if self.arrivals > ARRIVALS_MAX => (1, 4),
            false if arrival.is_library => (1, 4),
            true if !arrival.is_library => (32, 128),
            _ => (3, 16),
        };
        place.is_hot |= *visits >= each.max(2) || place.arrivals >= total;
        match *visits < each {
            _ if place.arrivals >= total => Interest::Drop,
            true => Interest::Keep,
            false => Interest::Rest,
        }
    }

    pub(super) fn finish(self) -> PlaceProfile {
        let mut profile = self.profile;
        let places = &mut profile.places;
        // A schedule counts the runner's arrivals too.
        for place in places.iter_mut() {
            place.arrivals += self.ignored.get(&place.name).unwrap_or(&0);
        }
        for (index, (sharing, mut rivals)) in self.sharing.places {
            rivals.dyn_sort_by_key(|it| places[*it].is_library);
            places[index].rivals = rivals
                .iter()
                .take(RIVALS_MAX)
                .map(|it| places[*it].name.clone())
                .collect();
            places[index].sharing = sharing.max(places[index].sharing);
            profile.is_concurrent |= !places[index].is_library;
        }
        profile.is_concurrent |= self.actors.len() > 1;
        places.retain(|it| !it.is_library || it.sharing > Sharing::Private);
        if places.len() > PLACES_MAX {
            places.dyn_sort_by_key(|it| (std::cmp::Reverse(it.sharing), it.is_library));
            places.truncate(PLACES_MAX);
        }
        profile
    }
}
