//! Compatibility with the names that `Model`'s optional search hints had in release 6ceb66f, as in
//! `Model::nature`.
//!
//! The checker calls only the current names. Each of them defaults to its former name, so a model
//! may implement either one. The former name cannot also default to the current one, because the
//! two would recurse forever. Old code may call a former name on a built-in model, for example from
//! a wrapper, so the public built-in models implement both, using `forward_old_hints!`.

/// Implements each listed `Model` method, given by its old name, as a call to the renamed method.
/// The same `impl` must define the renamed method, or the two call each other forever.
macro_rules! forward_old_hints {
    ($($name:ident),+) => {
        $(forward_old_hints!(@one $name);)+
    };
    (@one nature) => {
        fn nature(&self, input: &Self::Input, output: Option<&Self::Output>) -> $crate::OpKind {
            self.op_kind(input, output)
        }
    };
    (@one alike) => {
        fn alike(&self, one: Option<&Self::Output>, other: Option<&Self::Output>) -> bool {
            self.same_output(one, other)
        }
    };
    (@one hopeless) => {
        fn hopeless(
            &self,
            state: &Self::State,
            input: &Self::Input,
            output: &Self::Output,
        ) -> bool {
            self.is_unreachable(state, input, output)
        }
    };
    (@one may_lose_hope) => {
        fn may_lose_hope(&self) -> bool {
            self.can_prune()
        }
    };
    (@one outright) => {
        fn outright(&self, calls: &[$crate::CallOf<Self>]) -> Option<$crate::Refutation> {
            self.refute(calls)
        }
    };
    (@one without_order) => {
        fn without_order(
            &self,
            calls: &[$crate::CallOf<Self>],
            last: $crate::CallId,
            watchdog: $crate::frontier::Watchdog<'_>,
        ) -> Option<$crate::Refutation> {
            self.refute_prefix(calls, last, watchdog)
        }
    };
    (@one built) => {
        fn built(&self, calls: &[$crate::CallOf<Self>]) -> Option<Vec<$crate::CallId>> {
            self.construct_order(calls)
        }
    };
    (@one settled) => {
        fn settled(&self, calls: &[$crate::CallOf<Self>]) -> Option<$crate::SimplifiedOf<Self>> {
            self.simplify(calls)
        }
    };
    (@one of_parts) => {
        fn of_parts(&self, kept: &std::collections::BTreeSet<$crate::Value>) -> Option<Self> {
            self.for_parts(kept)
        }
    };
    (@one goes_with) => {
        fn goes_with(
            &self,
            dependency: (&Self::Input, Option<&Self::Output>),
            call: (&Self::Input, Option<&Self::Output>),
        ) -> bool {
            self.depends_on(call, dependency)
        }
    };
}

pub(crate) use forward_old_hints;

#[cfg(test)]
mod tests {
    use crate::{
        AppendKv, Bank, Call, CallId, CallOf, Counter, FencedMutex, Model, MultiRegister, Mutex,
        OpKind, PriorityQueue, Queue, ReentrantMutex, Refutation, Register, RegisterOp,
        RegisterResponse, Semaphore, Set, SimplifiedOf, Stack, UnorderedQueue, Value, decide,
        erased::{Erased, erased},
        frontier::Watchdog,
        models::{
            append_kv::AppendKvOp,
            bank::BankOp,
            counter::CounterOp,
            multi_register::Step,
            mutex::MutexOp,
            queue::QueueOp,
            semaphore::SemaphoreOp,
            set::{SetOp, SetResponse},
            stack::StackOp,
        },
        unlimited,
    };
    use std::collections::BTreeSet;

    /// A model wrapper that implements and calls the `Model` methods only by the old names that
    /// they had in release 6ceb66f.
    struct OldStyle<M>(M);

    impl<M: Model> Model for OldStyle<M> {
        type State = M::State;
        type Input = M::Input;
        type Output = M::Output;

        fn init(&self) -> M::State {
            self.0.init()
        }
        fn step(
            &self,
            state: &M::State,
            input: &M::Input,
            output: Option<&M::Output>,
        ) -> Option<M::State> {
            self.0.step(state, input, output)
        }
        fn show_state(&self, state: &M::State) -> String {
            self.0.show_state(state)
        }
        fn show_call(&self, input: &M::Input, output: Option<&M::Output>) -> String {
            self.0.show_call(input, output)
        }
        fn nature(&self, input: &M::Input, output: Option<&M::Output>) -> OpKind {
            self.0.nature(input, output)
        }
        fn alike(&self, one: Option<&M::Output>, other: Option<&M::Output>) -> bool {
            self.0.alike(one, other)
        }
        fn hopeless(&self, state: &M::State, input: &M::Input, output: &M::Output) -> bool {
            self.0.hopeless(state, input, output)
        }
        fn may_lose_hope(&self) -> bool {
            self.0.may_lose_hope()
        }
        fn outright(&self, calls: &[CallOf<Self>]) -> Option<Refutation> {
            self.0.outright(calls)
        }
        fn without_order(
            &self,
            calls: &[CallOf<Self>],
            last: CallId,
            watchdog: Watchdog<'_>,
        ) -> Option<Refutation> {
            self.0.without_order(calls, last, watchdog)
        }
        fn built(&self, calls: &[CallOf<Self>]) -> Option<Vec<CallId>> {
            self.0.built(calls)
        }
        fn settled(&self, calls: &[CallOf<Self>]) -> Option<SimplifiedOf<Self>> {
            self.0.settled(calls)
        }
        fn goes_with(
            &self,
            dependency: (&M::Input, Option<&M::Output>),
            call: (&M::Input, Option<&M::Output>),
        ) -> bool {
            self.0.goes_with(dependency, call)
        }
        fn of_parts(&self, kept: &BTreeSet<Value>) -> Option<Self> {
            self.0.of_parts(kept).map(OldStyle)
        }
    }

    /// Returns a history without concurrency.
    fn sequential<I, O>(steps: impl IntoIterator<Item = (I, O)>) -> Vec<Call<I, O>> {
        let call = |(i, (input, output))| Call {
            id: CallId(i as u64),
            input,
            output: Some(output),
            invoked: 2 * i,
            returned: 2 * i + 1,
        };
        steps.into_iter().enumerate().map(call).collect()
    }

    /// Calls every renamed `Model` method except `for_parts` by its current name, and formats the
    /// results.
    fn hints<M: Model>(model: &M, calls: &[CallOf<M>]) -> Vec<String> {
        let last = calls.last().unwrap().id;
        let mut results = vec![format!(
            "{:?}",
            (
                model.can_prune(),
                model.refute(calls),
                model.refute_prefix(calls, last, &mut unlimited),
                model.construct_order(calls),
                model.simplify(calls).is_some(),
            )
        )];
        for a in calls {
            let (input, output) = (&a.input, a.output.as_ref());
            let state = model
                .step(&model.init(), input, None)
                .unwrap_or_else(|| model.init());
            for b in calls {
                results.push(format!(
                    "{:?}",
                    (
                        model.op_kind(input, output),
                        model.same_output(output, b.output.as_ref()),
                        model.is_unreachable(&state, &b.input, b.output.as_ref().unwrap()),
                        model.depends_on((input, output), (&b.input, b.output.as_ref())),
                    )
                ));
            }
        }
        results
    }

    /// Asserts that the renamed `Model` methods return the same results when `model` is wrapped in
    /// `OldStyle`, which uses only their old names. Also checks this behind references and with
    /// erased types.
    #[track_caller]
    fn assert_hints_survive<M>(model: M, steps: impl IntoIterator<Item = (M::Input, M::Output)>)
    where
        M: Model<State: 'static, Input: 'static, Output: 'static>,
    {
        let calls = sequential(steps);
        let expected = hints(&model, &calls);
        let splits = model.for_parts(&BTreeSet::new()).is_some();
        assert_eq!(hints(&&model, &calls), expected);
        assert_eq!(hints(&OldStyle(&model), &calls), expected);

        let old = OldStyle(model);
        assert_eq!(hints(&old, &calls), expected);
        assert_eq!(hints(&&old, &calls), expected);
        assert_eq!(old.for_parts(&BTreeSet::new()).is_some(), splits);
        let calls: Vec<_> = calls.into_iter().map(erased).collect();
        assert_eq!(hints(&Erased::borrowed(&old), &calls), expected);
    }

    #[test]
    fn built_in_models_give_the_same_hints_under_their_former_names() {
        let [one, two] = [1, 2].map(Value::Int);
        assert_hints_survive(
            Register(0),
            [
                (RegisterOp::Write(1), RegisterResponse::Written),
                (RegisterOp::Read, RegisterResponse::Holds(1)),
            ],
        );
        assert_hints_survive(
            AppendKv { grows: true },
            [
                (AppendKvOp::Append("a".into()), None),
                (AppendKvOp::Get, Some("b".into())),
            ],
        );
        assert_hints_survive(
            Bank([(one.clone(), 1)].into()),
            [(BankOp::Read, Some([(one.clone(), 2)].into()))],
        );
        assert_hints_survive(Counter(0), [(CounterOp::Read, Some(1))]);
        assert_hints_survive(
            MultiRegister::default(),
            [
                (vec![Step::Write(one.clone(), one.clone())], ()),
                (vec![Step::Read(one.clone(), Some(two.clone()))], ()),
            ],
        );
        assert_hints_survive(
            Set,
            [
                (SetOp::Add(one.clone()), SetResponse::Done),
                (SetOp::Contains(one.clone()), SetResponse::Has(true)),
            ],
        );
        assert_hints_survive(
            Stack,
            [
                (StackOp::Push(one.clone()), Value::Nil),
                (StackOp::Pop, one.clone()),
            ],
        );

        let queue = [
            (QueueOp::Enqueue(one.clone()), Value::Nil),
            (QueueOp::Enqueue(two.clone()), Value::Nil),
            (QueueOp::Dequeue, one.clone()),
        ];
        assert_hints_survive(Queue, queue.clone());
        assert_hints_survive(PriorityQueue, queue.clone());
        assert_hints_survive(UnorderedQueue, queue);

        let acquires = [one, two].map(MutexOp::Acquire);
        assert_hints_survive(Mutex, acquires.clone().map(|op| (op, ())));
        assert_hints_survive(ReentrantMutex, acquires.clone().map(|op| (op, ())));
        assert_hints_survive(FencedMutex, acquires.map(|op| (op, None)));
        assert_hints_survive(Semaphore { permits: 1 }, [(SemaphoreOp::Acquire, ())]);
    }

    #[test]
    fn the_former_dependency_hint_keeps_its_argument_order() {
        let write = (&RegisterOp::Write(1), Some(&RegisterResponse::Written));
        let read = (&RegisterOp::Read, Some(&RegisterResponse::Holds(1)));
        let model = Register(0);
        assert!(model.goes_with(write, read) && !model.goes_with(read, write));
        assert!(model.depends_on(read, write) && !model.depends_on(write, read));
    }

    #[test]
    fn the_search_uses_the_hints_of_an_old_style_model() {
        // Without hints, the search would visit every subset of these concurrent reads. It would
        // then poll the watchdog, which stops it.
        let read = |i: usize| Call {
            id: CallId(i as u64),
            input: RegisterOp::Read,
            output: Some(RegisterResponse::Holds(0)),
            invoked: i,
            returned: 100 + i,
        };
        let calls: Vec<_> = (0..40).map(read).collect();
        let decision = decide(&OldStyle(Register(0)), &calls, false, &mut |_| false);
        assert!(decision.is_linearizable(), "{decision:?}");
    }
}
