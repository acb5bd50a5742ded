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
pub type Parse<M> = fn(&RawCall, Reads) -> Parsed<<M as Model>::Input, <M as Model>::Output>;

/// The former [`crate::Options`].
pub struct Options<'w> {
    /// How a read of nil is interpreted.
    pub reads: Reads,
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

fn old_verdict(verdict: crate::Found) -> Found {
    match verdict {
        crate::Found::Linearizable(orders) => Found::Linearizable(orders),
        crate::Found::Not(counterexample) => Found::Not(counterexample),
        crate::Found::Unknown(why) => Found::Unknown(why),
        crate::Found::Anomalies(_) => {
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
    check: impl FnOnce(&mut crate::Options<'_>) -> Result<crate::Judged, Unreadable>,
) -> Result<Judged, Unreadable> {
    let (watchdog, found) = (
        std::cell::RefCell::new(&mut *options.watchdog),
        &mut *options.found,
    );
    let poll = |progress| (*watchdog.borrow_mut())(progress);
    let mut current = crate::Options::with(poll, poll, |judged| {
        found(&old_verdict(judged.verdict.clone()))
    });
    (current.reads, current.order, current.explain) =
        (options.reads, options.order, effort(options.explain));
    let crate::Judged {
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
) -> Result<Judged, Unreadable>
where
    M: Model<State: 'static, Input: 'static, Output: 'static>,
{
    adapt(options, |options| {
        crate::judge::<&M>(|_, _| vec![model], parse, keyed, history, options)
    })
}

/// The former [`crate::explain()`], which takes a flag instead of an [`Effort`].
pub fn explain<M: Model>(
    model: &M,
    key: Option<Value>,
    calls: &[CallOf<M>],
    stuck: &Stuck<M::State>,
    small: bool,
    watchdog: Watchdog<'_>,
) -> Counterexample {
    crate::explain(model, key, calls, stuck, effort(small), watchdog)
}

/// The former [`crate::minimal`], which returns a pair.
pub fn minimal<M: Model>(model: &M, calls: &[CallOf<M>]) -> (Vec<CallId>, usize) {
    let (calls, relaxed, _) = crate::minimal(model, calls);
    (calls, relaxed)
}

/// The former [`crate::Named`].
pub struct Named {
    /// The model's name.
    pub name: &'static str,
    /// A one-line description.
    pub about: &'static str,
    /// Checks a history against the model.
    pub judge: fn(&RawHistory, &mut Options<'_>) -> Result<Judged, Unreadable>,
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
