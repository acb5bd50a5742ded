//! Deprecated names from earlier releases.

use crate::{Http2, Http2Registration, LocalInstant, Mapped};
use std::{sync::Arc, task::Context, task::Poll};

#[deprecated(note = "renamed to `Http2Registration`")]
#[doc(hidden)]
pub use crate::Http2Registration as Listed;

/// Aliases in `conformance`.
pub(crate) mod conformance {
    #[deprecated(note = "renamed to `NetFixture`")]
    #[doc(hidden)]
    pub use crate::conformance::NetFixture as NetBed;
    #[deprecated(note = "renamed to `directory_operations_are_listed`")]
    #[doc(hidden)]
    pub use crate::conformance::directory_operations_are_listed as directories_list_what_is_there;
    #[deprecated(note = "renamed to `timeout_cancels_slow_future`")]
    #[doc(hidden)]
    pub use crate::conformance::timeout_cancels_slow_future as a_timeout_cuts_off;
}

impl Mapped {
    #[deprecated(note = "renamed to `release_pages`")]
    #[doc(hidden)]
    pub fn give_back(&self) {
        self.release_pages()
    }
}

impl Http2 {
    #[deprecated(note = "renamed to `register_connection`")]
    #[doc(hidden)]
    pub fn accepts(self: &Arc<Self>, now: LocalInstant) -> Http2Registration {
        self.register_connection(now)
    }

    #[deprecated(note = "renamed to `register_call`")]
    #[doc(hidden)]
    pub fn calls(self: &Arc<Self>, now: LocalInstant) -> Http2Registration {
        self.register_call(now)
    }

    #[deprecated(note = "renamed to `resume_reading`")]
    #[doc(hidden)]
    pub fn read_on(&self) {
        self.resume_reading()
    }

    #[deprecated(note = "renamed to `remove_limit`")]
    #[doc(hidden)]
    pub fn unlimit(&self, streams: u32) {
        self.remove_limit(streams)
    }
}

impl Http2Registration {
    #[deprecated(note = "renamed to `poll_ended`")]
    #[doc(hidden)]
    pub fn poll_over(&self, cx: &mut Context<'_>) -> Poll<()> {
        self.poll_ended(cx)
    }

    #[deprecated(note = "renamed to `is_reading_stopped`")]
    #[doc(hidden)]
    pub fn is_left_unread(&self) -> bool {
        self.is_reading_stopped()
    }
}
