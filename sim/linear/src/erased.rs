//! A model of which a search knows no types: the searches are compiled once for all such models, and not once for each.
//!
//! ```text
//!   Model<State, Input, Output>  ──Erased::of──▶  Model<Opaque, Opaque, Answer>  ──▶  decide, explain, judge
//! ```
//!
//! It costs an allocation for each new state and a call through a table for each step that is not remembered; what the searches do most
//! is to compare the numbers of states that they know.

use crate::{
    call::{Call, CallId, Settled},
    decision::{Decision, Stuck, Watchdog},
    explain::{Counterexample, Effort, explain},
    frontier::decide,
    model::{CallOf, Model, Nature, Outright, SettledOf, Suspects},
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

/// A state, or what is asked: of some type, that only its model knows.
#[derive(Clone)]
pub struct Opaque {
    hash: u64,
    value: Rc<dyn Comparable>,
}

/// What is answered.
pub(crate) type Answer = Rc<dyn Any>;

trait Comparable: Any {
    fn equals(&self, other: &dyn Any) -> bool;
}

impl<T: Eq + 'static> Comparable for T {
    fn equals(&self, other: &dyn Any) -> bool {
        other.downcast_ref::<T>() == Some(self)
    }
}

impl Opaque {
    pub(crate) fn of<T: Eq + Hash + 'static>(value: T) -> Opaque {
        Opaque {
            hash: FxBuildHasher.hash_one(&value),
            value: Rc::new(value),
        }
    }

    fn get<T: 'static>(&self) -> &T {
        let value: &dyn Any = &*self.value;
        known(value)
    }
}

fn known<T: 'static>(value: &dyn Any) -> &T {
    value
        .downcast_ref()
        .expect("a model is given what it made itself")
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

/// A model whose types only it knows.
#[derive(Clone)]
pub(crate) struct Erased<'m>(Rc<dyn Methods<'m> + 'm>);

/// A call of it.
pub(crate) type OpaqueCall = Call<Opaque, Answer>;

enum Held<'m, M> {
    Own(M),
    /// A model that overrides none of the methods that take a whole history, so no typed copy of the history is made for them.
    Plain(M),
    Lent(&'m M),
}

impl<M> Deref for Held<'_, M> {
    type Target = M;

    fn deref(&self) -> &M {
        match self {
            Held::Own(model) | Held::Plain(model) => model,
            Held::Lent(model) => model,
        }
    }
}

impl<M: Model<Input: 'static, Output: 'static>> Held<'_, M> {
    /// The calls to pass to a method that takes a whole history.
    fn history(&self, calls: &[OpaqueCall]) -> Vec<CallOf<M>> {
        if matches!(self, Held::Plain(_)) {
            vec![]
        } else {
            typed(calls)
        }
    }
}

impl<'m> Erased<'m> {
    pub(crate) fn own<M>(model: M) -> Erased<'m>
    where
        M: Model<State: 'static, Input: 'static, Output: 'static> + 'm,
    {
        Erased(Rc::new(Held::Own(model)))
    }

    /// Like [`Erased::own`], for a model that overrides none of the methods that take a whole history.
    pub(crate) fn plain<M>(model: M) -> Erased<'m>
    where
        M: Model<State: 'static, Input: 'static, Output: 'static> + 'm,
    {
        Erased(Rc::new(Held::Plain(model)))
    }

    pub(crate) fn lent<M>(model: &'m M) -> Erased<'m>
    where
        M: Model<State: 'static, Input: 'static, Output: 'static>,
    {
        Erased(Rc::new(Held::Lent(model)))
    }
}

/// Shares recently used values, so that a long history with few distinct values needs few allocations.
pub(crate) struct Recent<T>(Vec<Option<Rc<T>>>);

impl<T: Eq + Hash + 'static> Recent<T> {
    pub(crate) fn new() -> Self {
        Recent(vec![None; 1024])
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

    pub(crate) fn answer(&mut self, value: T) -> Answer {
        self.share(FxBuildHasher.hash_one(&value), value)
    }
}

pub(crate) fn answer<O: 'static>(output: O) -> Answer {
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
        input: Opaque::of(input),
        output: output.map(answer),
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
            .map(|output| known::<O>(output).clone());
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

/// What is asked, and what was answered.
type Said<'c> = (&'c Opaque, Option<&'c Answer>);

/// The methods of [`Model`], of which it says what they mean.
trait Methods<'m> {
    fn may_lose_hope(&self) -> bool;
    fn init(&self) -> Opaque;
    fn step(&self, state: &Opaque, said: Said<'_>) -> Option<Opaque>;
    fn nature(&self, said: Said<'_>) -> Nature;
    fn hopeless(&self, state: &Opaque, input: &Opaque, output: &Answer) -> bool;
    fn alike(&self, one: Option<&Answer>, other: Option<&Answer>) -> bool;
    fn goes_with(&self, gone: Said<'_>, other: Said<'_>) -> bool;
    fn parts(&self, said: Said<'_>) -> Option<Vec<Value>>;
    fn restrict(&self, said: Said<'_>, kept: &BTreeSet<Value>) -> Option<(Opaque, Option<Answer>)>;
    fn of_parts(&self, kept: &BTreeSet<Value>) -> Option<Erased<'m>>;
    fn suspects(&self, calls: &[OpaqueCall]) -> Suspects;
    fn outright(&self, calls: &[OpaqueCall]) -> Option<Outright>;
    fn without_order(
        &self,
        calls: &[OpaqueCall],
        last: CallId,
        watchdog: Watchdog<'_>,
    ) -> Option<Outright>;
    fn built(&self, calls: &[OpaqueCall]) -> Option<Vec<CallId>>;
    fn settled(&self, calls: &[OpaqueCall]) -> Option<Settled<Opaque, Answer>>;
    fn groups(&self, calls: &[OpaqueCall]) -> Option<Vec<usize>>;
    fn show_state(&self, state: &Opaque) -> String;
    fn show_call(&self, said: Said<'_>) -> String;
}

fn seen<O: 'static>(output: Option<&Answer>) -> Option<&O> {
    output.map(|output| known(&**output))
}

impl<'m, M> Methods<'m> for Held<'m, M>
where
    M: Model<State: 'static, Input: 'static, Output: 'static> + 'm,
{
    fn may_lose_hope(&self) -> bool {
        (**self).may_lose_hope()
    }
    fn init(&self) -> Opaque {
        Opaque::of((**self).init())
    }
    fn step(&self, state: &Opaque, (input, output): Said<'_>) -> Option<Opaque> {
        (**self)
            .step(state.get(), input.get(), seen(output))
            .map(Opaque::of)
    }
    fn nature(&self, (input, output): Said<'_>) -> Nature {
        (**self).nature(input.get(), seen(output))
    }
    fn hopeless(&self, state: &Opaque, input: &Opaque, output: &Answer) -> bool {
        (**self).hopeless(state.get(), input.get(), known(&**output))
    }
    fn alike(&self, one: Option<&Answer>, other: Option<&Answer>) -> bool {
        (**self).alike(seen(one), seen(other))
    }
    fn goes_with(&self, gone: Said<'_>, other: Said<'_>) -> bool {
        (**self).goes_with((gone.0.get(), seen(gone.1)), (other.0.get(), seen(other.1)))
    }
    fn parts(&self, (input, output): Said<'_>) -> Option<Vec<Value>> {
        (**self).parts(input.get(), seen(output))
    }
    fn restrict(
        &self,
        (input, output): Said<'_>,
        kept: &BTreeSet<Value>,
    ) -> Option<(Opaque, Option<Answer>)> {
        let (input, output) = (**self).restrict(input.get(), seen(output), kept)?;
        Some((Opaque::of(input), output.map(answer)))
    }
    fn of_parts(&self, kept: &BTreeSet<Value>) -> Option<Erased<'m>> {
        (**self).of_parts(kept).map(Erased::own)
    }
    fn suspects(&self, calls: &[OpaqueCall]) -> Suspects {
        (**self).suspects(&self.history(calls))
    }
    fn outright(&self, calls: &[OpaqueCall]) -> Option<Outright> {
        (**self).outright(&self.history(calls))
    }
    fn without_order(
        &self,
        calls: &[OpaqueCall],
        last: CallId,
        watchdog: Watchdog<'_>,
    ) -> Option<Outright> {
        (**self).without_order(&self.history(calls), last, watchdog)
    }
    fn built(&self, calls: &[OpaqueCall]) -> Option<Vec<CallId>> {
        (**self).built(&self.history(calls))
    }
    fn settled(&self, calls: &[OpaqueCall]) -> Option<Settled<Opaque, Answer>> {
        let Settled {
            calls,
            pairs,
            scale,
        } = (**self).settled(&self.history(calls))?;
        let pairs = pairs
            .into_iter()
            .map(|(brings, takes)| (erased(brings), erased(takes)))
            .collect();
        Some(Settled {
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
    fn show_call(&self, (input, output): Said<'_>) -> String {
        (**self).show_call(input.get(), seen(output))
    }
}

impl Model for Erased<'_> {
    type State = Opaque;
    type Input = Opaque;
    type Output = Answer;

    fn may_lose_hope(&self) -> bool {
        self.0.may_lose_hope()
    }
    fn init(&self) -> Opaque {
        self.0.init()
    }
    fn step(&self, state: &Opaque, input: &Opaque, output: Option<&Answer>) -> Option<Opaque> {
        self.0.step(state, (input, output))
    }
    fn nature(&self, input: &Opaque, output: Option<&Answer>) -> Nature {
        self.0.nature((input, output))
    }
    fn hopeless(&self, state: &Opaque, input: &Opaque, output: &Answer) -> bool {
        self.0.hopeless(state, input, output)
    }
    fn alike(&self, one: Option<&Answer>, other: Option<&Answer>) -> bool {
        self.0.alike(one, other)
    }
    fn goes_with(&self, gone: Said<'_>, other: Said<'_>) -> bool {
        self.0.goes_with(gone, other)
    }
    fn parts(&self, input: &Opaque, output: Option<&Answer>) -> Option<Vec<Value>> {
        self.0.parts((input, output))
    }
    fn restrict(
        &self,
        input: &Opaque,
        output: Option<&Answer>,
        kept: &BTreeSet<Value>,
    ) -> Option<(Opaque, Option<Answer>)> {
        self.0.restrict((input, output), kept)
    }
    fn of_parts(&self, kept: &BTreeSet<Value>) -> Option<Self> {
        self.0.of_parts(kept)
    }
    fn suspects(&self, calls: &[OpaqueCall]) -> Suspects {
        self.0.suspects(calls)
    }
    fn outright(&self, calls: &[OpaqueCall]) -> Option<Outright> {
        self.0.outright(calls)
    }
    fn without_order(
        &self,
        calls: &[OpaqueCall],
        last: CallId,
        watchdog: Watchdog<'_>,
    ) -> Option<Outright> {
        self.0.without_order(calls, last, watchdog)
    }
    fn built(&self, calls: &[OpaqueCall]) -> Option<Vec<CallId>> {
        self.0.built(calls)
    }
    fn settled(&self, calls: &[OpaqueCall]) -> Option<SettledOf<Self>> {
        self.0.settled(calls)
    }
    fn groups(&self, calls: &[OpaqueCall]) -> Option<Vec<usize>> {
        self.0.groups(calls)
    }
    fn show_state(&self, state: &Opaque) -> String {
        self.0.show_state(state)
    }
    fn show_call(&self, input: &Opaque, output: Option<&Answer>) -> String {
        self.0.show_call((input, output))
    }
}

/// A history and its model. [`decide`] and [`explain`] do the same a little faster, and are compiled anew for each model.
pub struct Case<'m> {
    model: Erased<'m>,
    calls: Vec<OpaqueCall>,
}

impl<'m> Case<'m> {
    /// Whether these calls are as this model wants it.
    pub fn new<M>(model: &'m M, calls: Vec<CallOf<M>>) -> Case<'m>
    where
        M: Model<State: 'static, Input: 'static, Output: 'static>,
    {
        Case {
            model: Erased::lent(model),
            calls: calls.into_iter().map(erased).collect(),
        }
    }

    /// Whether there is an order; with `order`, which one.
    pub fn decide(&self, order: bool, watchdog: Watchdog<'_>) -> Decision<Opaque> {
        decide(&self.model, &self.calls, order, watchdog)
    }

    /// Where the search ended, which is known at once: [`Counterexample::of`].
    pub fn ended(&self, stuck: &Stuck<Opaque>) -> Counterexample {
        Counterexample::of(&self.model, None, &self.calls, stuck)
    }

    /// Why there is none.
    pub fn explain(
        &self,
        stuck: &Stuck<Opaque>,
        effort: Effort,
        watchdog: Watchdog<'_>,
    ) -> Counterexample {
        explain(&self.model, None, &self.calls, stuck, effort, watchdog)
    }
}
