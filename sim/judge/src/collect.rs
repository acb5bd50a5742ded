//! Lets a checker continue after a violation, so that one violation does not hide others.

use crate::{Verdict, Witness};
use std::cell::RefCell;

struct Collection {
    witnesses: Vec<Witness>,
    limit: usize,
}

thread_local! {
    static COLLECTION: RefCell<Option<Collection>> = const { RefCell::new(None) };
}

/// Runs `check`, and returns up to `limit` distinct violations that it [set aside](set_aside),
/// together with its verdict on the rest of the history.
pub fn collect_violations(
    limit: usize,
    check: impl FnOnce() -> Verdict,
) -> (Vec<Witness>, Verdict) {
    /// Ends the collection even if the checker panics, so that later checks lose no violation.
    struct Restore(Option<Collection>);
    impl Drop for Restore {
        fn drop(&mut self) {
            COLLECTION.set(self.0.take());
        }
    }
    let witnesses = Vec::new();
    let _restore = Restore(COLLECTION.replace(Some(Collection { witnesses, limit })));
    let rest = check();
    (COLLECTION.take().map_or(vec![], |all| all.witnesses), rest)
}

/// Offers a violation to [`collect_violations`]. If this returns true, the checker continues as if
/// the violation had not occurred. Otherwise, as in every ordinary check, it must report it.
pub fn set_aside(witness: &Witness) -> bool {
    COLLECTION.with_borrow_mut(|collection| {
        let Some(Collection { witnesses, limit }) = collection else {
            return false;
        };
        if witnesses.iter().any(|seen| seen.summary == witness.summary) {
            return true;
        }
        let has_room = witnesses.len() < *limit;
        witnesses.extend(has_room.then(|| witness.clone()));
        has_room
    })
}

impl Verdict {
    /// Returns this verdict, or `None` if it is a violation that was [set aside](set_aside).
    pub fn unless_set_aside(self) -> Option<Verdict> {
        match &self {
            Verdict::Invalid(witness) if set_aside(witness) => None,
            _ => Some(self),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::SimTime;

    fn violation(summary: &str) -> Verdict {
        Verdict::invalid("kind", SimTime(0), summary.into())
    }

    fn check() -> Verdict {
        let mut all = ["a", "a", "b"].map(violation).into_iter();
        all.find_map(Verdict::unless_set_aside)
            .unwrap_or(Verdict::Valid)
    }

    #[test]
    fn a_violation_is_either_collected_or_reported() {
        for (limit, rest) in [(1, violation("b")), (2, Verdict::Valid)] {
            let (collected, verdict) = collect_violations(limit, check);
            assert_eq!((collected.len(), verdict), (limit, rest));
        }
        _ = std::panic::catch_unwind(|| collect_violations(9, || panic!("a broken checker")));
        assert_eq!(check(), violation("a"));
    }
}
