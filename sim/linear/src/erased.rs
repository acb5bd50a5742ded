//! Type erasure for models, so that the searches are compiled once instead of once for each model.
//!
//! ```text
//! Model<State, Input, Output>  ──Erased::owned──▶  Model<Opaque, Opaque, OpaqueOutput>
//! ```
//!
//! Erasure costs an allocation for each new state and a dynamic call for each step that is not
//! cached. That matters little, because the searches mostly compare the IDs of interned states.

use crate::{
    call::{Call, CallId, SimplifiedHistory},
    decision::{Decision, NotLinearizable, Watchdog},
    explain::{Counterexample, Effort, explain},
    frontier::decide,
    model::{CallOf, Model, OpKind, Refutation, SimplifiedOf, Suspects},
    raw::Value,
};
use rustc_hash::FxBuildHasher;
use std::{
    any::Any,
    collections::BTreeSet,
    hash::{BuildHasher, Hash, Hasher},
    ops::Deref,
    rc::Rc,
};

/// A type-erased state or input of a model.
#[derive(Clone)]
pub struct Opaque {
    hash: u64,
    value: Rc<dyn Comparable>,
}

/// A type-erased output of a model.
pub(crate) type OpaqueOutput = Rc<dyn Any>;

trait Comparable: Any {
    fn equals(&self, other: &dyn Any) -> bool;
}

impl<T: Eq + 'static> Comparable for T {
    fn equals(&self, other: &dyn Any) -> bool {
        other.downcast_ref::<T>() == Some(self)
    }
}

impl Opaque {
    pub(crate) fn new<T: Eq + Hash + 'static>(value: T) -> Opaque {
        Opaque {
            hash: FxBuildHasher.hash_one(&value),
            value: Rc::new(value),
        }
    }

    fn get<T: 'static>(&self) -> &T {
        let value: &dyn Any = &*self.value;
        downcast(value)
    }
}

fn downcast<T: 'static>(value: &dyn Any) -> &T {
    value
        .downcast_ref()
        .expect("a type-erased value must have the type that its model declares")
}

impl PartialEq for Opaque {
    fn eq(&self, other: &Opaque) -> bool {
        self.hash == other.hash
            && (Rc::ptr_eq(&self.value, &other.value) || (*self.value).equals(&*other.value))
    }
}

impl Eq for Opaque {}

impl Hash for Opaque {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash);
    }
}

/// A type-erased model.
#[derive(Clone)]
pub(crate) struct Erased<'m>(Rc<dyn DynModel<'m> + 'm>);

/// A call with a type-erased input and output.
pub(crate) type OpaqueCall = Call<Opaque, OpaqueOutput>;

enum ModelRef<'m, M> {
    Owned(M),
    /// A model that uses the default implementation of every [`Model`] method that takes a whole
    /// history. Those methods can then be called without converting the calls back to the model's
    /// types.
    Plain(M),
    Borrowed(&'m M),
}

impl<M> Deref for ModelRef<'_, M> {
    type Target = M;

    fn deref(&self) -> &M {
        match self {
            ModelRef::Owned(model) | ModelRef::Plain(model) => model,
            ModelRef::Borrowed(model) => model,
        }
    }
}

impl<M: Model<Input: 'static, Output: 'static>> ModelRef<'_, M> {
    /// Converts `calls` back to the model's types, for the [`Model`] methods that take a whole
    /// history. Returns an empty list for a `Plain` model.
    fn history(&self, calls: &[OpaqueCall]) -> Vec<CallOf<M>> {
        if matches!(self, ModelRef::Plain(_)) {
            vec![]
        } else {
            typed(calls)
        }
    }
}

impl<'m> Erased<'m> {
    pub(crate) fn owned<M>(model: M) -> Erased<'m>
    where
        M: Model<State: 'static, Input: 'static, Output: 'static> + 'm,
    {
        Erased(Rc::new(ModelRef::Owned(model)))
    }

    /// Erases the types of `model`, which must use the default implementation of every [`Model`]
    /// method that takes a whole history. This avoids converting the calls back for those methods.
    pub(crate) fn plain<M>(model: M) -> Erased<'m>
    where
        M: Model<State: 'static, Input: 'static, Output: 'static> + 'm,
    {
        Erased(Rc::new(ModelRef::Plain(model)))
    }

    pub(crate) fn borrowed<M>(model: &'m M) -> Erased<'m>
    where
        M: Model<State: 'static, Input: 'static, Output: 'static>,
    {
        Erased(Rc::new(ModelRef::Borrowed(model)))
    }
}

/// A cache of recently allocated values. Equal values share one `Rc`, so a long history with few
/// distinct values needs few allocations.
pub(crate) struct RecentValues<T>(Vec<Option<Rc<T>>>);

impl<T: Eq + Hash + 'static> RecentValues<T> {
    pub(crate) fn new() -> Self {
        RecentValues(vec![None; 1024])
    }

    fn share(&mut self, hash: u64, value: T) -> Rc<T> {
        let slot = hash as usize % self.0.len();
        match &mut self.0[slot] {
            Some(shared) if **shared == value => Rc::clone(shared),
            slot => Rc::clone(slot.insert(Rc::new(value))),
        }
    }

    pub(crate) fn input(&mut self, value: T) -> Opaque {
        let hash = FxBuildHasher.hash_one(&value);
        Opaque {
            hash,
            value: self.share(hash, value),
        }
    }

    pub(crate) fn output(&mut self, value: T) -> OpaqueOutput {
        self.share(FxBuildHasher.hash_one(&value), value)
    }
}

pub(crate) fn erase_output<O: 'static>(output: O) -> OpaqueOutput {
    Rc::new(output)
}

pub(crate) fn erased<I: Eq + Hash + 'static, O: 'static>(call: Call<I, O>) -> OpaqueCall {
    let Call {
        id,
        input,
        output,
        invoked,
        returned,
    } = call;
    Call {
        id,
        input: Opaque::new(input),
        output: output.map(erase_output),
        invoked,
        returned,
    }
}

pub(crate) fn typed<I: Clone + 'static, O: Clone + 'static>(
    calls: &[OpaqueCall],
) -> Vec<Call<I, O>> {
    let typed = |call: &OpaqueCall| {
        let output = call
            .output
            .as_deref()
            .map(|output| downcast::<O>(output).clone());
        Call {
            id: call.id,
            input: call.input.get::<I>().clone(),
            output,
            invoked: call.invoked,
            returned: call.returned,
        }
    };
    calls.iter().map(typed).collect()
}

/// The input and the observed output of a type-erased call.
type Observed<'c> = (&'c Opaque, Option<&'c OpaqueOutput>);

/// The methods of [`Model`] in a dyn-compatible form. See that trait for their meaning.
trait DynModel<'m> {
    fn can_prune(&self) -> bool;
    fn init(&self) -> Opaque;
    fn step(&self, state: &Opaque, call: Observed<'_>) -> Option<Opaque>;
    fn op_kind(&self, call: Observed<'_>) -> OpKind;
    fn is_unreachable(&self, state: &Opaque, input: &Opaque, output: &OpaqueOutput) -> bool;
    fn same_output(&self, one: Option<&OpaqueOutput>, other: Option<&OpaqueOutput>) -> bool;
    fn depends_on(&self, call: Observed<'_>, dependency: Observed<'_>) -> bool;
    fn parts(&self, call: Observed<'_>) -> Option<Vec<Value>>;
    fn restrict(
        &self,
        call: Observed<'_>,
        kept: &BTreeSet<Value>,
    ) -> Option<(Opaque, Option<OpaqueOutput>)>;
    fn for_parts(&self, kept: &BTreeSet<Value>) -> Option<Erased<'m>>;
    fn suspects(&self, calls: &[OpaqueCall]) -> Suspects;
    fn refute(&self, calls: &[OpaqueCall]) -> Option<Refutation>;
    fn refute_prefix(
        &self,
        calls: &[OpaqueCall],
        last: CallId,
        watchdog: Watchdog<'_>,
    ) -> Option<Refutation>;
    fn construct_order(&self, calls: &[OpaqueCall]) -> Option<Vec<CallId>>;
    fn simplify(&self, calls: &[OpaqueCall]) -> Option<SimplifiedHistory<Opaque, OpaqueOutput>>;
    fn groups(&self, calls: &[OpaqueCall]) -> Option<Vec<usize>>;
    fn show_state(&self, state: &Opaque) -> String;
    fn show_call(&self, call: Observed<'_>) -> String;
}

fn downcast_output<O: 'static>(output: Option<&OpaqueOutput>) -> Option<&O> {
    output.map(|output| downcast(&**output))
}

impl<'m, M> DynModel<'m> for ModelRef<'m, M>
where
    M: Model<State: 'static, Input: 'static, Output: 'static> + 'm,
{
    fn can_prune(&self) -> bool {
        (**self).can_prune()
    }
    fn init(&self) -> Opaque {
        Opaque::new((**self).init())
    }
    fn step(&self, state: &Opaque, (input, output): Observed<'_>) -> Option<Opaque> {
        (**self)
            .step(state.get(), input.get(), downcast_output(output))
            .map(Opaque::new)
    }
    fn op_kind(&self, (input, output): Observed<'_>) -> OpKind {
        (**self).op_kind(input.get(), downcast_output(output))
    }
    fn is_unreachable(&self, state: &Opaque, input: &Opaque, output: &OpaqueOutput) -> bool {
        (**self).is_unreachable(state.get(), input.get(), downcast(&**output))
    }
    fn same_output(&self, one: Option<&OpaqueOutput>, other: Option<&OpaqueOutput>) -> bool {
        (**self).same_output(downcast_output(one), downcast_output(other))
    }
    fn depends_on(&self, call: Observed<'_>, dependency: Observed<'_>) -> bool {
        (**self).depends_on(
            (call.0.get(), downcast_output(call.1)),
            (dependency.0.get(), downcast_output(dependency.1)),
        )
    }
    fn parts(&self, (input, output): Observed<'_>) -> Option<Vec<Value>> {
        (**self).parts(input.get(), downcast_output(output))
    }
    fn restrict(
        &self,
        (input, output): Observed<'_>,
        kept: &BTreeSet<Value>,
    ) -> Option<(Opaque, Option<OpaqueOutput>)> {
        let (input, output) = (**self).restrict(input.get(), downcast_output(output), kept)?;
        Some((Opaque::new(input), output.map(erase_output)))
    }
    fn for_parts(&self, kept: &BTreeSet<Value>) -> Option<Erased<'m>> {
        (**self).for_parts(kept).map(Erased::owned)
    }
    fn suspects(&self, calls: &[OpaqueCall]) -> Suspects {
        (**self).suspects(&self.history(calls))
    }
    fn refute(&self, calls: &[OpaqueCall]) -> Option<Refutation> {
        (**self).refute(&self.history(calls))
    }
    fn refute_prefix(
        &self,
        calls: &[OpaqueCall],
        last: CallId,
        watchdog: Watchdog<'_>,
    ) -> Option<Refutation> {
        (**self).refute_prefix(&self.history(calls), last, watchdog)
    }
    fn construct_order(&self, calls: &[OpaqueCall]) -> Option<Vec<CallId>> {
        (**self).construct_order(&self.history(calls))
    }
    fn simplify(&self, calls: &[OpaqueCall]) -> Option<SimplifiedHistory<Opaque, OpaqueOutput>> {
        let SimplifiedHistory {
            calls,
            pairs,
            scale,
        } = (**self).simplify(&self.history(calls))?;
        let pairs = pairs
            .into_iter()
            .map(|(insertion, removal)| (erased(insertion), erased(removal)))
            .collect();
        Some(SimplifiedHistory {
            calls: calls.into_iter().map(erased).collect(),
            pairs,
            scale,
        })
    }
    fn groups(&self, calls: &[OpaqueCall]) -> Option<Vec<usize>> {
        (**self).groups(&self.history(calls))
    }
    fn show_state(&self, state: &Opaque) -> String {
        (**self).show_state(state.get())
    }
    fn show_call(&self, (input, output): Observed<'_>) -> String {
        (**self).show_call(input.get(), downcast_output(output))
    }
}

impl Model for Erased<'_> {
    type State = Opaque;
    type Input = Opaque;
    type Output = OpaqueOutput;

    fn can_prune(&self) -> bool {
        self.0.can_prune()
    }
    fn init(&self) -> Opaque {
        self.0.init()
    }
    fn step(
        &self,
        state: &Opaque,
        input: &Opaque,
        output: Option<&OpaqueOutput>,
    ) -> Option<Opaque> {
        self.0.step(state, (input, output))
    }
    fn op_kind(&self, input: &Opaque, output: Option<&OpaqueOutput>) -> OpKind {
        self.0.op_kind((input, output))
    }
    fn is_unreachable(&self, state: &Opaque, input: &Opaque, output: &OpaqueOutput) -> bool {
        self.0.is_unreachable(state, input, output)
    }
    fn same_output(&self, one: Option<&OpaqueOutput>, other: Option<&OpaqueOutput>) -> bool {
        self.0.same_output(one, other)
    }
    fn depends_on(&self, call: Observed<'_>, dependency: Observed<'_>) -> bool {
        self.0.depends_on(call, dependency)
    }
    fn parts(&self, input: &Opaque, output: Option<&OpaqueOutput>) -> Option<Vec<Value>> {
        self.0.parts((input, output))
    }
    fn restrict(
        &self,
        input: &Opaque,
        output: Option<&OpaqueOutput>,
        kept: &BTreeSet<Value>,
    ) -> Option<(Opaque, Option<OpaqueOutput>)> {
        self.0.restrict((input, output), kept)
    }
    fn for_parts(&self, kept: &BTreeSet<Value>) -> Option<Self> {
        self.0.for_parts(kept)
    }
    fn suspects(&self, calls: &[OpaqueCall]) -> Suspects {
        self.0.suspects(calls)
    }
    fn refute(&self, calls: &[OpaqueCall]) -> Option<Refutation> {
        self.0.refute(calls)
    }
    fn refute_prefix(
        &self,
        calls: &[OpaqueCall],
        last: CallId,
        watchdog: Watchdog<'_>,
    ) -> Option<Refutation> {
        self.0.refute_prefix(calls, last, watchdog)
    }
    fn construct_order(&self, calls: &[OpaqueCall]) -> Option<Vec<CallId>> {
        self.0.construct_order(calls)
    }
    fn simplify(&self, calls: &[OpaqueCall]) -> Option<SimplifiedOf<Self>> {
        self.0.simplify(calls)
    }
    fn groups(&self, calls: &[OpaqueCall]) -> Option<Vec<usize>> {
        self.0.groups(calls)
    }
    fn show_state(&self, state: &Opaque) -> String {
        self.0.show_state(state)
    }
    fn show_call(&self, input: &Opaque, output: Option<&OpaqueOutput>) -> String {
        self.0.show_call((input, output))
    }
}

/// A history together with its model, with their types erased.
///
/// The free functions [`decide`] and [`explain`] do the same work slightly faster, but are compiled
/// again for each model.
///
/// # Examples
/// ```
/// use squall_linear::{Call, CallId, ErasedHistory, unlimited};
/// use squall_linear::{Register, RegisterOp, RegisterResponse};
///
/// let output = Some(RegisterResponse::Holds(0));
/// let read = Call { id: CallId(1), input: RegisterOp::Read, output, invoked: 0, returned: 1 };
/// let case = ErasedHistory::new(&Register(0), vec![read]);
/// assert!(case.decide(false, &mut unlimited).is_linearizable());
/// ```
pub struct ErasedHistory<'m> {
    model: Erased<'m>,
    calls: Vec<OpaqueCall>,
}

impl<'m> ErasedHistory<'m> {
    /// Prepares `calls` for checking against `model`.
    pub fn new<M>(model: &'m M, calls: Vec<CallOf<M>>) -> ErasedHistory<'m>
    where
        M: Model<State: 'static, Input: 'static, Output: 'static>,
    {
        ErasedHistory {
            model: Erased::borrowed(model),
            calls: calls.into_iter().map(erased).collect(),
        }
    }

    /// Decides whether the history is linearizable. If `order` is true, a positive decision
    /// includes a linearization.
    pub fn decide(&self, order: bool, watchdog: Watchdog<'_>) -> Decision<Opaque> {
        decide(&self.model, &self.calls, order, watchdog)
    }

    /// Describes a violation without minimizing it, like [`Counterexample::new`].
    pub fn counterexample(&self, stuck: &NotLinearizable<Opaque>) -> Counterexample {
        Counterexample::new(&self.model, None, &self.calls, stuck)
    }

    /// Describes a violation and minimizes it, like [`explain`].
    pub fn explain(
        &self,
        stuck: &NotLinearizable<Opaque>,
        effort: Effort,
        watchdog: Watchdog<'_>,
    ) -> Counterexample {
        explain(&self.model, None, &self.calls, stuck, effort, watchdog)
    }
}
