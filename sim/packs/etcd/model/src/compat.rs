//! Deprecated names from earlier releases.

use crate::{
    DerivedEvent, ServiceEvents, ops::ChangeKind, ops::CompletedOp, ops::Op, ops::ReturnedKeys,
    ops::TxnStep, ops::View,
};
use squall_history::ClientId;

#[deprecated(note = "renamed to `DerivedEvent`")]
#[doc(hidden)]
pub use crate::DerivedEvent as Derived;
#[deprecated(note = "renamed to `LEASE_HOLDER`")]
#[doc(hidden)]
pub use crate::LEASE_HOLDER as HOLDER;

/// Aliases in `checks::generate`.
pub(crate) mod checks_generate {
    #[deprecated(note = "renamed to `GeneratedHistory`")]
    #[doc(hidden)]
    pub use crate::checks::generate::GeneratedHistory as Generated;
    #[deprecated(note = "renamed to `HistorySpec`")]
    #[doc(hidden)]
    pub use crate::checks::generate::HistorySpec as Spec;
}

/// Aliases in `checks::linearizable`.
pub(crate) mod checks_linearizable {
    #[deprecated(note = "renamed to `DifferentialResult`")]
    #[doc(hidden)]
    pub use crate::checks::linearizable::DifferentialResult as Round;
    #[deprecated(note = "renamed to `check_kv`")]
    #[doc(hidden)]
    pub use crate::checks::linearizable::check_kv as judge_kv;
    #[deprecated(note = "renamed to `raw_history`")]
    #[doc(hidden)]
    pub use crate::checks::linearizable::raw_history as raw;
}

/// Aliases in `ops`.
pub(crate) mod ops {
    #[deprecated(note = "renamed to `AvailableUntil`")]
    #[doc(hidden)]
    pub use crate::ops::AvailableUntil as Until;
    #[deprecated(note = "renamed to `ChangeKind`")]
    #[doc(hidden)]
    pub use crate::ops::ChangeKind as Kind;
    #[deprecated(note = "renamed to `KeyVersion`")]
    #[doc(hidden)]
    pub use crate::ops::KeyVersion as Made;
    #[deprecated(note = "renamed to `LeaderInfo`")]
    #[doc(hidden)]
    pub use crate::ops::LeaderInfo as Led;
    #[deprecated(note = "renamed to `LogEntryMeta`")]
    #[doc(hidden)]
    pub use crate::ops::LogEntryMeta as LogMark;
    #[deprecated(note = "renamed to `MemberInfo`")]
    #[doc(hidden)]
    pub use crate::ops::MemberInfo as MemberSeen;
    #[deprecated(note = "renamed to `PrevKeyValue`")]
    #[doc(hidden)]
    pub use crate::ops::PrevKeyValue as Before;
    #[deprecated(note = "renamed to `ReturnedKeys`")]
    #[doc(hidden)]
    pub use crate::ops::ReturnedKeys as Shown;
    #[deprecated(note = "renamed to `TxnStep`")]
    #[doc(hidden)]
    pub use crate::ops::TxnStep as Act;
    #[deprecated(note = "renamed to `WaitQueueKind`")]
    #[doc(hidden)]
    pub use crate::ops::WaitQueueKind as LineKind;
    #[deprecated(note = "renamed to `WaitQueueOp`")]
    #[doc(hidden)]
    pub use crate::ops::WaitQueueOp as LineOp;
    #[deprecated(note = "renamed to `WaitQueueOutput`")]
    #[doc(hidden)]
    pub use crate::ops::WaitQueueOutput as LineOutput;
    #[deprecated(note = "renamed to `abbreviate`")]
    #[doc(hidden)]
    pub use crate::ops::abbreviate as brief;
    #[deprecated(note = "renamed to `format_duration`")]
    #[doc(hidden)]
    pub use crate::ops::format_duration as in_words;
}

impl ServiceEvents {
    #[deprecated(note = "renamed to `observe`")]
    #[doc(hidden)]
    pub fn of(
        &mut self,
        entry: &squall_history::EntryKind,
        client: Option<ClientId>,
    ) -> DerivedEvent {
        self.observe(entry, client)
    }
}

impl ChangeKind {
    #[deprecated(note = "renamed to `as_str`")]
    #[doc(hidden)]
    pub fn word(self) -> &'static str {
        self.as_str()
    }
}

impl TxnStep {
    #[deprecated(note = "renamed to `written_value`")]
    #[doc(hidden)]
    pub fn leaves(&self) -> Option<Option<&str>> {
        self.written_value()
    }
}

impl Op {
    #[deprecated(note = "renamed to `earliest_revision`")]
    #[doc(hidden)]
    pub fn earliest(&self) -> Option<u64> {
        self.earliest_revision()
    }
}

impl<'h> View<'h> {
    #[deprecated(note = "renamed to `returned_keys`")]
    #[doc(hidden)]
    pub fn shown(&self) -> &[ReturnedKeys] {
        self.returned_keys()
    }

    #[deprecated(note = "renamed to `historical_reads`")]
    #[doc(hidden)]
    pub fn as_of(&self) -> &[CompletedOp] {
        self.historical_reads()
    }

    #[deprecated(note = "renamed to `with_typed`")]
    #[doc(hidden)]
    pub fn of<R>(view: &squall_history::View<'_>, f: impl FnOnce(&View<'_>) -> R) -> Option<R> {
        Self::with_typed::<R>(view, f)
    }

    #[deprecated(note = "renamed to `find_in_shards`")]
    #[doc(hidden)]
    pub fn of_shards<R>(
        view: &squall_history::View<'_>,
        f: impl FnMut(&View<'_>, Option<u64>) -> Option<R>,
    ) -> Option<Option<R>> {
        Self::find_in_shards::<R>(view, f)
    }
}
