//! The interface of release 1657bdb.
//!
//! Items whose signature has changed since cannot keep their old form at the crate root, so they
//! have it here. Everything else is re-exported: old code upgrades by importing from
//! `squall_linear::compat` instead of `squall_linear`.

#![allow(deprecated, reason = "this module defines the deprecated items")]

pub use crate::*;
use crate::{decision::Watchdog, formats::Format};

impl Format {
    /// The former name of [`Format::Json`].
    #[deprecated(note = "renamed to `Format::Json`")]
    #[doc(hidden)]
    #[allow(non_upper_case_globals, reason = "it stands in for an enum variant")]
    pub const JsonLines: Format = Format::Json;
}

/// Converts a raw call to a model's input and output.
pub type Parse<M> = fn(&RawCall, NilReads) -> Parsed<<M as Model>::Input, <M as Model>::Output>;

/// The former [`crate::Options`].
pub struct Options<'w> {
    /// How a read of nil is interpreted.
    pub reads: NilReads,
    /// Return a linearization for valid histories.
    pub order: bool,
    /// Minimize the counterexample of an invalid history.
    pub explain: bool,
    /// Polled during the search; returning `false` stops it.
    pub watchdog: &'w mut dyn FnMut(Progress) -> bool,
    /// Called with a violation before it is minimized.
    pub found: &'w mut dyn FnMut(&Found),
}

/// The former [`crate::Judged`], without remarks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Judged {
    /// The number of calls that may have taken effect.
    pub calls: usize,
    /// The number of keys checked separately; 1 if the history has none.
    pub keys: usize,
    /// The verdict.
    pub verdict: Found,
}

/// The former [`crate::Found`], without transaction anomalies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found {
    /// The history is linearizable. Holds each key's linearization, if one was requested.
    Linearizable(Vec<(Option<Value>, Vec<CallId>)>),
    /// The history is not linearizable.
    Not(Box<Counterexample>),
    /// The watchdog stopped the search. Describes how far it came.
    Unknown(String),
}

fn old_verdict(verdict: crate::HistoryVerdict) -> Found {
    match verdict {
        crate::HistoryVerdict::Linearizable(orders) => Found::Linearizable(orders),
        crate::HistoryVerdict::Not(counterexample) => Found::Not(counterexample),
        crate::HistoryVerdict::Unknown(why) => Found::Unknown(why),
        crate::HistoryVerdict::Anomalies(_) => {
            unreachable!("only transaction models report anomalies, and this module has none")
        }
    }
}

fn effort(minimize: bool) -> Effort {
    if minimize {
        Effort::Bounded
    } else {
        Effort::Nothing
    }
}

/// Runs a check with the current equivalent of old options.
fn adapt(
    options: &mut Options<'_>,
    check: impl FnOnce(&mut crate::Options<'_>) -> Result<crate::CheckResult, UnsupportedCall>,
) -> Result<Judged, UnsupportedCall> {
    let (watchdog, found) = (
        std::cell::RefCell::new(&mut *options.watchdog),
        &mut *options.found,
    );
    let poll = |progress| (*watchdog.borrow_mut())(progress);
    let mut current = crate::Options::with_callbacks(poll, poll, |judged| {
        found(&old_verdict(judged.verdict.clone()))
    });
    (current.reads, current.order, current.explain) =
        (options.reads, options.order, effort(options.explain));
    let crate::CheckResult {
        calls,
        keys,
        verdict,
        ..
    } = check(&mut current)?;
    Ok(Judged {
        calls,
        keys,
        verdict: old_verdict(verdict),
    })
}

/// The former [`crate::judge()`], which takes one model for all keys.
///
/// # Errors
/// If `parse` rejects a call.
pub fn judge<M>(
    model: &M,
    parse: Parse<M>,
    keyed: bool,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<Judged, UnsupportedCall>
where
    M: Model<State: 'static, Input: 'static, Output: 'static>,
{
    adapt(options, |options| {
        crate::check_history::<&M>(|_, _| vec![model], parse, keyed, history, options)
    })
}

/// The former [`crate::explain()`], which takes a flag instead of an [`Effort`].
pub fn explain<M: Model>(
    model: &M,
    key: Option<Value>,
    calls: &[CallOf<M>],
    stuck: &NotLinearizable<M::State>,
    small: bool,
    watchdog: Watchdog<'_>,
) -> Counterexample {
    crate::explain(model, key, calls, stuck, effort(small), watchdog)
}

/// The former [`crate::minimal`], which returns a pair.
pub fn minimal<M: Model>(model: &M, calls: &[CallOf<M>]) -> (Vec<CallId>, usize) {
    let (calls, relaxed, _) = crate::minimal_counterexample(model, calls);
    (calls, relaxed)
}

/// The former [`crate::Named`].
pub struct Named {
    /// The model's name.
    pub name: &'static str,
    /// A one-line description.
    pub about: &'static str,
    /// Checks a history against the model.
    pub judge: fn(&RawHistory, &mut Options<'_>) -> Result<Judged, UnsupportedCall>,
}

macro_rules! models {
    ($($name:literal: $about:literal,)*) => {
        &[$(Named {
            name: $name,
            about: $about,
            judge: |history, options| {
                let model = crate::MODELS
                    .iter()
                    .find(|model| model.name == $name)
                    .expect("released models are never removed");
                adapt(options, |options| (model.judge)(history, options))
            },
        }),*]
    };
}

/// The models of release 1657bdb.
pub const MODELS: &[Named] = models! {
    "register": "one value: read, write, cas",
    "cas-register": "another name for register",
    "multi-register": "several registers: atomic transactions of reads and writes",
    "append-kv": "keys that hold text: get, put, append",
    "set": "a set: add, remove, contains, read",
    "queue": "a FIFO queue: enqueue, dequeue",
    "mutex": "a lock that is not re-entrant: acquire, release",
};

/// Deprecated names from release 6ceb66f.
pub(crate) mod renamed {
    use crate::{
        CallId, CallOf, CheckResult, Counterexample, ErasedHistory, IncrementalChecker,
        InitialState, Model, NotLinearizable, Opaque, Options, Progress, Value,
    };

    #[deprecated(note = "renamed to `CheckResult`")]
    #[doc(hidden)]
    pub use crate::CheckResult as Judged;
    #[deprecated(note = "renamed to `ErasedHistory`")]
    #[doc(hidden)]
    pub use crate::ErasedHistory as Case;
    #[deprecated(note = "renamed to `HistoryVerdict`")]
    #[doc(hidden)]
    pub use crate::HistoryVerdict as Found;
    #[deprecated(note = "renamed to `IncrementalChecker`")]
    #[doc(hidden)]
    pub use crate::IncrementalChecker as Stream;
    #[deprecated(note = "renamed to `InitialState`")]
    #[doc(hidden)]
    pub use crate::InitialState as Initial;
    #[deprecated(note = "renamed to `NamedModel`")]
    #[doc(hidden)]
    pub use crate::NamedModel as Named;
    #[deprecated(note = "renamed to `NilReads`")]
    #[doc(hidden)]
    pub use crate::NilReads as Reads;
    #[deprecated(note = "renamed to `NotLinearizable`")]
    #[doc(hidden)]
    pub use crate::NotLinearizable as Stuck;
    #[deprecated(note = "renamed to `OpKind`")]
    #[doc(hidden)]
    pub use crate::OpKind as Nature;
    #[deprecated(note = "renamed to `PartialLinearization`")]
    #[doc(hidden)]
    pub use crate::PartialLinearization as Surviving;
    #[deprecated(note = "renamed to `RawOutcome`")]
    #[doc(hidden)]
    pub use crate::RawOutcome as RawEnd;
    #[deprecated(note = "renamed to `Refutation`")]
    #[doc(hidden)]
    pub use crate::Refutation as Outright;
    #[deprecated(note = "renamed to `RegisterOp`")]
    #[doc(hidden)]
    pub use crate::RegisterOp as RegisterAsk;
    #[deprecated(note = "renamed to `RegisterResponse`")]
    #[doc(hidden)]
    pub use crate::RegisterResponse as RegisterAnswer;
    #[deprecated(note = "renamed to `SimplifiedHistory`")]
    #[doc(hidden)]
    pub use crate::SimplifiedHistory as Settled;
    #[deprecated(note = "renamed to `SimplifiedOf`")]
    #[doc(hidden)]
    pub use crate::SimplifiedOf as SettledOf;
    #[deprecated(note = "renamed to `UnsupportedCall`")]
    #[doc(hidden)]
    pub use crate::UnsupportedCall as Unreadable;
    #[deprecated(note = "renamed to `bad_output`")]
    #[doc(hidden)]
    pub use crate::bad_output as bad_answer;
    #[deprecated(note = "renamed to `check_history`")]
    #[doc(hidden)]
    pub use crate::check_history as judge;
    #[deprecated(note = "renamed to `describe_dead_ends`")]
    #[doc(hidden)]
    pub use crate::describe_dead_ends as why;
    #[deprecated(note = "renamed to `draw_calls`")]
    #[doc(hidden)]
    pub use crate::draw_calls as lanes;
    #[deprecated(note = "renamed to `find_first_violation`")]
    #[doc(hidden)]
    pub use crate::find_first_violation as where_stuck;
    #[deprecated(note = "renamed to `minimal_counterexample`")]
    #[doc(hidden)]
    pub use crate::minimal_counterexample as minimal;

    /// Aliases in `frontier`.
    pub(crate) mod frontier {
        #[deprecated(note = "renamed to `NotLinearizable`")]
        #[doc(hidden)]
        pub use crate::frontier::NotLinearizable as Stuck;
        #[deprecated(note = "renamed to `find_first_violation`")]
        #[doc(hidden)]
        pub use crate::frontier::find_first_violation as where_stuck;
    }

    /// Aliases in `fuzz`.
    pub(crate) mod fuzz {
        #[deprecated(note = "renamed to `RandomBelow`")]
        #[doc(hidden)]
        pub use crate::fuzz::RandomBelow as Draw;
    }

    impl InitialState {
        #[deprecated(note = "renamed to `value_of`")]
        #[doc(hidden)]
        pub fn of(&self, key: Option<&Value>) -> Option<&Value> {
            self.value_of(key)
        }
    }

    impl<M: Model> IncrementalChecker<M> {
        #[deprecated(note = "renamed to `mark_unknown`")]
        #[doc(hidden)]
        pub fn lost(&mut self, id: CallId) -> Result<(), &NotLinearizable<M::State>> {
            self.mark_unknown(id)
        }
    }

    impl<'w> Options<'w> {
        #[deprecated(note = "renamed to `with_callbacks`")]
        #[doc(hidden)]
        pub fn with(
            watchdog: impl FnMut(Progress) -> bool + 'w,
            may_explain: impl FnMut(Progress) -> bool + 'w,
            found: impl FnMut(&CheckResult) + 'w,
        ) -> Self {
            Self::with_callbacks(watchdog, may_explain, found)
        }
    }

    impl<'m> ErasedHistory<'m> {
        #[deprecated(note = "renamed to `counterexample`")]
        #[doc(hidden)]
        pub fn ended(&self, stuck: &NotLinearizable<Opaque>) -> Counterexample {
            self.counterexample(stuck)
        }
    }

    impl Counterexample {
        #[deprecated(note = "renamed to `new`")]
        #[doc(hidden)]
        pub fn of<M: Model>(
            model: &M,
            key: Option<Value>,
            calls: &[CallOf<M>],
            stuck: &NotLinearizable<M::State>,
        ) -> Counterexample {
            Self::new::<M>(model, key, calls, stuck)
        }
    }
}
