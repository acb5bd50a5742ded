//! Deprecated names from earlier releases, and adapters for released functions.

mod collect;
pub(crate) mod hosts;

pub use collect::{collect_violations, set_aside};

use crate::{CheckResults, Verdict, VerdictKind};

#[deprecated(note = "renamed to `AppliesFn`")]
#[doc(hidden)]
pub use crate::AppliesFn as Applies;
#[deprecated(note = "renamed to `CheckFn`")]
#[doc(hidden)]
pub use crate::CheckFn as Check;
#[deprecated(note = "renamed to `CheckResults`")]
#[doc(hidden)]
pub use crate::CheckResults as Judged;
#[deprecated(note = "renamed to `GENERIC_CHECKERS`")]
#[doc(hidden)]
pub use crate::GENERIC_CHECKERS as GENERAL;
#[deprecated(note = "renamed to `LogIndexMap`")]
#[doc(hidden)]
pub use crate::LogIndexMap as ByIndex;
#[deprecated(note = "renamed to `VerdictKind`")]
#[doc(hidden)]
pub use crate::VerdictKind as Judgement;
#[deprecated(note = "renamed to `all_checkers`")]
#[doc(hidden)]
pub use crate::all_checkers as every;
#[deprecated(note = "renamed to `check_history`")]
#[doc(hidden)]
pub use crate::check_history as judge;
#[deprecated(note = "renamed to `check_linearizable`")]
#[doc(hidden)]
pub use crate::check_linearizable as by_model;
#[deprecated(note = "renamed to `check_linearizable_with`")]
#[doc(hidden)]
pub use crate::check_linearizable_with as by_model_of;
#[deprecated(note = "renamed to `without_minimization`")]
#[doc(hidden)]
pub use crate::without_minimization as unexplained;
#[deprecated(note = "renamed to `worst_verdict`")]
#[doc(hidden)]
pub use crate::worst_verdict as merge;

impl CheckResults {
    #[deprecated(note = "renamed to `mark_truncated`")]
    #[doc(hidden)]
    pub fn is_cut_off(&mut self) {
        self.mark_truncated()
    }

    #[deprecated(note = "renamed to `mark_stopped_early`")]
    #[doc(hidden)]
    pub fn is_stopped(&mut self) {
        self.mark_stopped_early()
    }

    #[deprecated(note = "renamed to `verdict`")]
    #[doc(hidden)]
    pub fn judgement(&self) -> VerdictKind {
        self.verdict()
    }
}

impl Verdict {
    #[deprecated(note = "renamed to `kind`")]
    #[doc(hidden)]
    pub fn judgement(&self) -> VerdictKind {
        self.kind()
    }

    #[deprecated(note = "renamed to `as_str`")]
    #[doc(hidden)]
    pub fn word(&self) -> &'static str {
        self.as_str()
    }
}

impl VerdictKind {
    #[deprecated(note = "renamed to `as_str`")]
    #[doc(hidden)]
    pub fn word(self) -> &'static str {
        self.as_str()
    }

    #[deprecated(note = "renamed to `from_name`")]
    #[doc(hidden)]
    pub fn named(word: &str) -> Option<VerdictKind> {
        Self::from_name(word)
    }
}
