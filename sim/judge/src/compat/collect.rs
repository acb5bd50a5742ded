//! The released functions for collecting violations. They take no argument that could carry a
//! [`Sink`], so they use that of the current thread.

use crate::{Verdict, Witness, sink::Sink};
use std::cell::RefCell;

thread_local! {
    static AMBIENT: RefCell<Option<Sink>> = const { RefCell::new(None) };
}

impl Sink {
    /// Returns the sink of an enclosing [`collect_violations`], or else the default one.
    pub(crate) fn ambient() -> Sink {
        AMBIENT.with_borrow(Option::clone).unwrap_or_default()
    }

    /// Runs `check`, and receives the violations that it [sets aside](set_aside).
    pub(crate) fn as_ambient(&self, check: impl FnOnce() -> Verdict) -> Verdict {
        /// Ends the collection even if the checker panics, so that later checks lose no violation.
        struct Restore(Option<Sink>);
        impl Drop for Restore {
            fn drop(&mut self) {
                AMBIENT.set(self.0.take());
            }
        }
        let _restore = Restore(AMBIENT.replace(Some(self.clone())));
        check()
    }
}

/// Runs `check`, and returns up to `limit` distinct violations that it [set aside](set_aside),
/// together with its verdict on the rest of the history.
pub fn collect_violations(
    limit: usize,
    check: impl FnOnce() -> Verdict,
) -> (Vec<Witness>, Verdict) {
    let sink = Sink::new("", limit);
    let rest = sink.as_ambient(check);
    (sink.take().into_iter().map(|it| it.witness).collect(), rest)
}

/// Offers a violation to [`collect_violations`]. If this returns true, the checker continues as if
/// the violation had not occurred. Otherwise, as in every ordinary check, it must report it.
pub fn set_aside(witness: &Witness) -> bool {
    Sink::ambient().push_witness(witness)
}

impl Verdict {
    /// Returns this verdict, or `None` if it is a violation that was [set aside](set_aside).
    pub fn unless_set_aside(self) -> Option<Verdict> {
        Sink::ambient().offer(self)
    }
}
