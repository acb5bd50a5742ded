//! Deprecated names from earlier releases, and adapters for released types.

mod envelope;
mod prose;

use crate::{
    Effect, Event, EventKind, FaultRef, NodeId, Observation, OpId, SeededStream, SimTime, View,
};

#[deprecated(note = "renamed to `AvailableUntil`")]
#[doc(hidden)]
pub use crate::AvailableUntil as Until;
#[deprecated(note = "renamed to `Codec`")]
#[doc(hidden)]
pub use crate::Codec as Dialect;
#[deprecated(note = "renamed to `CustomEvent`")]
#[doc(hidden)]
pub use crate::CustomEvent as OwnEvent;
#[deprecated(note = "renamed to `EventSubject`")]
#[doc(hidden)]
pub use crate::EventSubject as Subject;
#[deprecated(note = "renamed to `FileLoss`")]
#[doc(hidden)]
pub use crate::FileLoss as Loss;
#[deprecated(note = "renamed to `LogEntryMeta`")]
#[doc(hidden)]
pub use crate::LogEntryMeta as LogMark;
#[deprecated(note = "renamed to `OpRequest`")]
#[doc(hidden)]
pub use crate::OpRequest as Ask;
#[deprecated(note = "renamed to `OpResponse`")]
#[doc(hidden)]
pub use crate::OpResponse as Answer;
#[deprecated(note = "renamed to `Payload`")]
#[doc(hidden)]
pub use crate::Payload as Body;
#[deprecated(note = "renamed to `ProbedState`")]
#[doc(hidden)]
pub use crate::ProbedState as Holdings;
#[deprecated(note = "renamed to `RunStats`")]
#[doc(hidden)]
pub use crate::RunStats as Facts;
#[deprecated(note = "renamed to `abbreviate`")]
#[doc(hidden)]
pub use crate::abbreviate as brief;
#[deprecated(note = "renamed to `format_duration`")]
#[doc(hidden)]
pub use crate::format_duration as in_words;
#[deprecated(note = "renamed to `target_nodes`")]
#[doc(hidden)]
pub use crate::target_nodes as asked_nodes;

impl Event {
    #[deprecated(note = "renamed to `custom`")]
    #[doc(hidden)]
    pub const fn own(kind: &'static EventKind) -> Event {
        Self::custom(kind)
    }
}

impl SeededStream {
    #[deprecated(note = "renamed to `draw_count`")]
    #[doc(hidden)]
    pub fn drawn(&self) -> u64 {
        self.draw_count()
    }
}

impl FaultRef {
    #[deprecated(note = "renamed to `from_planned_id`")]
    #[doc(hidden)]
    pub fn of_planned(id: &str) -> FaultRef {
        Self::from_planned_id(id)
    }
}

impl Effect {
    #[deprecated(note = "renamed to `is_end`")]
    #[doc(hidden)]
    pub fn ends_something(&self) -> bool {
        self.is_end()
    }

    #[deprecated(note = "renamed to `is_start`")]
    #[doc(hidden)]
    pub fn begins_something(&self) -> bool {
        self.is_start()
    }

    #[deprecated(note = "renamed to `had_no_effect`")]
    #[doc(hidden)]
    pub fn did_nothing(&self) -> bool {
        self.had_no_effect()
    }

    #[deprecated(note = "renamed to `took_effect`")]
    #[doc(hidden)]
    pub fn did_something(&self) -> bool {
        self.took_effect()
    }
}

impl View<'_> {
    #[deprecated(note = "renamed to `get_or_init`")]
    #[doc(hidden)]
    pub fn once<T: Send + 'static>(&self, make: impl FnOnce() -> T) -> &T {
        self.get_or_init::<T>(make)
    }
}

impl<'h, O: Clone, A: Clone + PartialEq, H> View<'h, O, A, H> {
    #[deprecated(note = "renamed to `requests`")]
    #[doc(hidden)]
    pub fn asks(&self) -> impl Iterator<Item = &'h O> + use<'h, O, A, H> {
        self.requests()
    }

    #[deprecated(note = "renamed to `stream_events`")]
    #[doc(hidden)]
    pub fn heard(&self) -> impl Iterator<Item = (usize, SimTime, OpId, &'h H)> + use<'h, O, A, H> {
        self.stream_events()
    }

    #[deprecated(note = "renamed to `is_complete`")]
    #[doc(hidden)]
    pub fn ended(&self) -> bool {
        self.is_complete()
    }

    #[deprecated(note = "renamed to `group_observations`")]
    #[doc(hidden)]
    pub fn observations_of(
        &self,
        group: u64,
    ) -> impl Iterator<Item = (SimTime, NodeId, &'h Observation)> + use<'h, O, A, H> {
        self.group_observations(group)
    }
}
