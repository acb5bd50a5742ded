//! Receives the places that an interpreter reports for its program.

use super::{
    preemption::Policy,
    sampling::{Interest, SiteId},
    schedule::Arrival,
    state::Kernel,
};
use crate::linux::tracee::{Location, SiteKind, Use};

pub(crate) struct NamedPlace {
    /// A name that is the same in every checkout, such as `pkg/a.py:41`.
    pub(crate) name: String,
    pub(crate) function: String,
    pub(crate) is_library: bool,
    /// A number that identifies the data of the place, and whether the place changes that data.
    pub(crate) access: Option<(u64, bool)>,
}

impl Kernel {
    /// Declares that the current process reports its own places.
    pub(crate) fn use_named_places(&mut self) {
        self.own_process().sites.has_named_places = true;
    }

    /// Handles an arrival, which may hold the current thread before its system call returns. Returns
    /// whether the thread should report this place again.
    pub(crate) fn pass_named_place(&mut self, place: NamedPlace) -> bool {
        let NamedPlace {
            name,
            function,
            is_library,
            access,
        } = place;
        let count = self.preemption.names.len();
        let site = SiteId::Named(*self.preemption.names.entry(name.clone()).or_insert(count));
        let access =
            access.map(|(data, writes)| (data, if writes { Use::Store } else { Use::Load }));
        let actor = self.thread().id.into();
        let location = Location {
            function,
            position: name.clone(),
            is_library,
            is_go: false,
        };
        if let Some((_, functions)) = self.preemption.kinds() {
            let is_wanted = functions.is_none_or(|it| it.is_match(&location.function));
            if is_wanted && self.can_race() {
                self.sample_arrival(site, location, access.map(|it| (actor, it)), false);
            }
            return is_wanted;
        }
        if let Policy::Profiled(profiler) = &mut self.preemption.policy {
            profiler.profile.is_interpreted = true;
        }
        let arrival = Arrival {
            site,
            name: &name,
            kind: SiteKind::Call,
            is_library,
            actor,
            access,
        };
        self.arrive(&arrival, |_| location) == Interest::Keep
    }
}
