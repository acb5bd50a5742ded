//! The [`Model`] trait: the sequential specification of an object, with optional methods (hints)
//! that speed up the check.

use crate::{
    call::{Call, CallId, SimplifiedHistory},
    decision::Watchdog,
    raw::Value,
};
use std::{collections::BTreeSet, hash::Hash};

/// The kind of effect that a call has on the state. See [`Model::op_kind`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpKind {
    /// The call is read-only: it changes nothing in *any* state in which it is legal. A write never
    /// qualifies, even if the state already has its value. Classifying a write as `Observes` gives
    /// wrong verdicts.
    Observes,
    /// The call is legal in every state, and the new state does not depend on the old one, as for a
    /// write to a register.
    Overwrites,
    /// The call can change the state to only one particular value, as a compare-and-swap does.
    Sets,
    /// The call is legal in every state, as for an append or an increment.
    Adds,
    /// The call may have any effect.
    Changes,
}

/// A linearizability violation that a model detected itself, without a search. See
/// [`Model::refute`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refutation {
    /// A set of calls that is not linearizable, whether or not the history's other calls took
    /// effect. They are listed in order of invocation.
    pub calls: Vec<CallId>,
    /// The call in `calls` whose response is impossible.
    pub call: CallId,
    /// A description of the states that the object could have had when `call` ran, such as "3 to
    /// 5". It may be empty.
    pub possible: String,
    /// An explanation of the violation, for reports.
    pub why: String,
    /// Whether every one of `calls` is needed. It is `false` if minimization was stopped early.
    pub minimal: bool,
}

/// The parts of a state that are likely to show a violation. See [`Model::suspects`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suspects {
    /// Sets of independent parts of the state (see [`Model::parts`]). The checker first restricts
    /// the history to each set and searches that smaller history.
    pub parts: Vec<Vec<Value>>,
    /// Whether each individual part must also be searched, because the model has not ruled out a
    /// violation outside `parts`.
    pub others: bool,
}

/// A sequential specification of an object: its legal responses and state transitions.
///
/// # The core
///
/// A model needs only four methods. [`init`](Model::init) and [`step`](Model::step) define its
/// behaviour, and [`show_state`](Model::show_state) and [`show_call`](Model::show_call) format it
/// for counterexamples.
///
/// ```
/// use squall_linear::{Call, CallId, Model, OpKind, decide, unlimited};
///
/// /// A counter. The input `Some(n)` adds `n`, and `None` reads the sum.
/// struct Counter;
///
/// impl Model for Counter {
///     type State = i64;
///     type Input = Option<i64>;
///     type Output = i64;
///
///     fn init(&self) -> i64 {
///         0
///     }
///     fn step(&self, sum: &i64, input: &Option<i64>, output: Option<&i64>) -> Option<i64> {
///         match (input, output) {
///             (None, Some(read)) if read != sum => None,
///             _ => Some(sum + input.unwrap_or(0)),
///         }
///     }
///     fn show_state(&self, sum: &i64) -> String {
///         sum.to_string()
///     }
///     fn show_call(&self, input: &Option<i64>, output: Option<&i64>) -> String {
///         format!("{input:?}: {output:?}")
///     }
///
///     // An optional hint that speeds up the search.
///     fn op_kind(&self, input: &Option<i64>, _: Option<&i64>) -> OpKind {
///         if input.is_none() { OpKind::Observes } else { OpKind::Adds }
///     }
/// }
///
/// let add = Call { id: CallId(1), input: Some(5), output: None, invoked: 0, returned: 1 };
/// let read = Call { id: CallId(2), input: None, output: Some(5), invoked: 2, returned: 3 };
/// assert!(decide(&Counter, &[add, read], false, &mut unlimited).is_linearizable());
/// ```
///
/// # Optional hints
///
/// Every other method is a hint with a default that is always correct. The checker trusts hints, so
/// a wrong one can cause a wrong verdict. [`fuzz::compare`](crate::fuzz::compare) tests a model's
/// hints against brute force.
///
/// * To speed up the search: [`op_kind`](Model::op_kind), [`same_output`](Model::same_output),
///   [`is_unreachable`](Model::is_unreachable) and [`can_prune`](Model::can_prune).
/// * To decide or simplify a whole history: [`refute`](Model::refute),
///   [`refute_prefix`](Model::refute_prefix), [`construct_order`](Model::construct_order) and
///   [`simplify`](Model::simplify).
/// * To split the state into independent parts: [`parts`](Model::parts),
///   [`restrict`](Model::restrict), [`for_parts`](Model::for_parts) and
///   [`suspects`](Model::suspects).
/// * To make counterexamples smaller: [`depends_on`](Model::depends_on) and
///   [`groups`](Model::groups).
pub trait Model {
    /// The state of the object.
    type State: Clone + Eq + Hash;
    /// An operation with its arguments.
    type Input: Clone + Eq + Hash;
    /// The response to an operation.
    type Output: Clone;

    /// Returns the initial state.
    fn init(&self) -> Self::State;

    /// Returns the state after a call, or `None` if the call is illegal in `state`.
    ///
    /// If `output` is `None`, the response was not observed. Return the state that the operation
    /// would produce, or `None` if it cannot take effect in `state` at all.
    fn step(
        &self,
        state: &Self::State,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Option<Self::State>;

    /// Formats a state for a counterexample.
    fn show_state(&self, state: &Self::State) -> String;

    /// Formats an operation and its response, if any, for a counterexample.
    fn show_call(&self, input: &Self::Input, output: Option<&Self::Output>) -> String;

    // Hints that speed up the search.

    /// Hint: classifies a call by its effect on the state.
    ///
    /// This is the most useful hint: marking reads as [`OpKind::Observes`] removes most of the
    /// branching from the search. The default, [`OpKind::Changes`], is always correct.
    fn op_kind(&self, _input: &Self::Input, _output: Option<&Self::Output>) -> OpKind {
        OpKind::Changes
    }

    /// Hint: returns whether two responses to the same input are equal, so that the search need not
    /// try both orders of the calls. The default, `false`, is always correct.
    fn same_output(&self, _one: Option<&Self::Output>, _other: Option<&Self::Output>) -> bool {
        false
    }

    /// Hint: returns whether the read `input` cannot return `output` in `state` or in any later
    /// state, unless a call [overwrites](OpKind::Overwrites) the state first.
    ///
    /// The search prunes such states. The default, `false`, is always correct.
    fn is_unreachable(
        &self,
        _state: &Self::State,
        _input: &Self::Input,
        _output: &Self::Output,
    ) -> bool {
        false
    }

    /// Hint: returns whether [`is_unreachable`](Model::is_unreachable) can ever return `true`.
    ///
    /// Returning `false` disables the lookahead and allows a faster search. The default, `true`, is
    /// always correct.
    fn can_prune(&self) -> bool {
        true
    }

    // Hints that decide or simplify a whole history.

    /// Hint: looks for a violation without searching, for example by checking an invariant. The
    /// default, `None`, proves nothing.
    fn refute(&self, _calls: &[CallOf<Self>]) -> Option<Refutation>
    where
        Self: Sized,
    {
        None
    }

    /// Hint: looks for a violation among the calls up to the return of `last`. The checker calls
    /// this method after a search has failed or given up at that return. The default, `None`,
    /// proves nothing.
    fn refute_prefix(
        &self,
        _calls: &[CallOf<Self>],
        _last: CallId,
        _watchdog: Watchdog<'_>,
    ) -> Option<Refutation>
    where
        Self: Sized,
    {
        None
    }

    /// Hint: constructs a linearization without searching. The checker replays the result and
    /// ignores it if it is wrong. The default, `None`, proves nothing.
    fn construct_order(&self, _calls: &[CallOf<Self>]) -> Option<Vec<CallId>>
    where
        Self: Sized,
    {
        None
    }

    /// Hint: returns an equivalent history that is easier to search, with irrelevant indeterminate
    /// calls removed and intervals narrowed. The default, `None`, leaves the history as it is.
    fn simplify(&self, _calls: &[CallOf<Self>]) -> Option<SimplifiedOf<Self>>
    where
        Self: Sized,
    {
        None
    }

    // Hints that split the state into independent parts.

    /// Hint: returns the independent parts of the state that a call touches, such as members of a
    /// set, values in a queue or registers.
    ///
    /// Implement it together with [`restrict`](Model::restrict). The default, `None`, means that
    /// the state cannot be split.
    fn parts(&self, _input: &Self::Input, _output: Option<&Self::Output>) -> Option<Vec<Value>> {
        None
    }

    /// Hint: returns a call reduced to the parts of the state that are in `kept`, or `None` if the
    /// call touches none of those parts.
    ///
    /// Any legal sequence of calls must stay legal when every call in it is reduced in this way.
    fn restrict(
        &self,
        _input: &Self::Input,
        _output: Option<&Self::Output>,
        _kept: &BTreeSet<Value>,
    ) -> Option<(Self::Input, Option<Self::Output>)> {
        None
    }

    /// Hint: returns a version of this model for a state that has only the parts in `kept`. Its
    /// [`op_kind`](Model::op_kind) can be more precise: a write to all those parts is an overwrite.
    /// The default, `None`, reuses this model.
    fn for_parts(&self, _kept: &BTreeSet<Value>) -> Option<Self>
    where
        Self: Sized,
    {
        None
    }

    /// Hint: returns the sets of state parts (see [`parts`](Model::parts)) that are most likely to
    /// show a violation, so that the checker searches them first. The default returns no sets.
    fn suspects(&self, _calls: &[CallOf<Self>]) -> Suspects
    where
        Self: Sized,
    {
        Suspects {
            parts: vec![],
            others: true,
        }
    }

    // Hints that make counterexamples smaller.

    /// Hint: returns whether removing `dependency` from a legal sequence can make `call` illegal
    /// or, if `call` has no response, change its effect. Each argument is an input with its output.
    ///
    /// The minimizer drops a call only together with the calls that depend on it. `dependency` is
    /// normally a call that changes the state. The default, `true`, is always correct.
    fn depends_on(
        &self,
        _call: (&Self::Input, Option<&Self::Output>),
        _dependency: (&Self::Input, Option<&Self::Output>),
    ) -> bool {
        true
    }

    /// Hint: returns a group number for each call, such that removing a whole group from a legal
    /// sequence leaves it legal. An example is an acquire with its release.
    ///
    /// The minimizer then uses the groups instead of [`depends_on`](Model::depends_on). The
    /// default, `None`, defines no groups.
    fn groups(&self, _calls: &[CallOf<Self>]) -> Option<Vec<usize>>
    where
        Self: Sized,
    {
        None
    }
}

impl<M: Model> Model for &M {
    type State = M::State;
    type Input = M::Input;
    type Output = M::Output;

    fn init(&self) -> M::State {
        (**self).init()
    }
    fn step(
        &self,
        state: &M::State,
        input: &M::Input,
        output: Option<&M::Output>,
    ) -> Option<M::State> {
        (**self).step(state, input, output)
    }
    fn show_state(&self, state: &M::State) -> String {
        (**self).show_state(state)
    }
    fn show_call(&self, input: &M::Input, output: Option<&M::Output>) -> String {
        (**self).show_call(input, output)
    }

    // `for_parts` keeps its default, because there is no new model to return a reference to.
    fn op_kind(&self, input: &M::Input, output: Option<&M::Output>) -> OpKind {
        (**self).op_kind(input, output)
    }
    fn same_output(&self, one: Option<&M::Output>, other: Option<&M::Output>) -> bool {
        (**self).same_output(one, other)
    }
    fn is_unreachable(&self, state: &M::State, input: &M::Input, output: &M::Output) -> bool {
        (**self).is_unreachable(state, input, output)
    }
    fn can_prune(&self) -> bool {
        (**self).can_prune()
    }
    fn refute(&self, calls: &[CallOf<Self>]) -> Option<Refutation> {
        (**self).refute(calls)
    }
    fn refute_prefix(
        &self,
        calls: &[CallOf<Self>],
        last: CallId,
        watchdog: Watchdog<'_>,
    ) -> Option<Refutation> {
        (**self).refute_prefix(calls, last, watchdog)
    }
    fn construct_order(&self, calls: &[CallOf<Self>]) -> Option<Vec<CallId>> {
        (**self).construct_order(calls)
    }
    fn simplify(&self, calls: &[CallOf<Self>]) -> Option<SimplifiedOf<Self>> {
        (**self).simplify(calls)
    }
    fn parts(&self, input: &M::Input, output: Option<&M::Output>) -> Option<Vec<Value>> {
        (**self).parts(input, output)
    }
    fn restrict(
        &self,
        input: &M::Input,
        output: Option<&M::Output>,
        kept: &BTreeSet<Value>,
    ) -> Option<(M::Input, Option<M::Output>)> {
        (**self).restrict(input, output, kept)
    }
    fn suspects(&self, calls: &[CallOf<Self>]) -> Suspects {
        (**self).suspects(calls)
    }
    fn depends_on(
        &self,
        call: (&M::Input, Option<&M::Output>),
        dependency: (&M::Input, Option<&M::Output>),
    ) -> bool {
        (**self).depends_on(call, dependency)
    }
    fn groups(&self, calls: &[CallOf<Self>]) -> Option<Vec<usize>> {
        (**self).groups(calls)
    }
}

/// A call with the input and output types of the model `M`.
pub type CallOf<M> = Call<<M as Model>::Input, <M as Model>::Output>;

/// A simplified history with the input and output types of the model `M`.
pub type SimplifiedOf<M> = SimplifiedHistory<<M as Model>::Input, <M as Model>::Output>;

/// A history and its model, as passed to the steps of a search.
pub(crate) struct Context<'c, M: Model> {
    pub(crate) model: &'c M,
    pub(crate) calls: &'c [CallOf<M>],
}

impl<M: Model> Clone for Context<'_, M> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<M: Model> Copy for Context<'_, M> {}
