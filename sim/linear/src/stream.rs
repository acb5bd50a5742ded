//! Incremental checking of a history that is still being recorded.

use crate::{
    call::{Call, CallId, NEVER},
    decision::{NotLinearizable, Progress, unlimited},
    frontier::{Engine, Halt},
    model::{CallOf, Context, Model},
};
use std::collections::{BTreeMap, VecDeque};

/// A checker that receives a history one event at a time and reports a violation as early as it
/// can.
///
/// Whether a call is legal depends on its response, so an event is checked only once every call
/// invoked before it has returned or been [marked as unknown](IncrementalChecker::mark_unknown).
/// The checker therefore lags by at most the duration of the longest call.
///
/// # Examples
/// ```
/// use squall_linear::{CallId, Register, RegisterOp, RegisterResponse, IncrementalChecker};
///
/// let mut checker = IncrementalChecker::new(Register(0));
/// checker.invoke(CallId(1), RegisterOp::Write(1));
/// assert!(checker.returned(CallId(1), Some(RegisterResponse::Written)).is_ok());
///
/// checker.invoke(CallId(2), RegisterOp::Read);
/// let violation = checker.returned(CallId(2), Some(RegisterResponse::Holds(0))).unwrap_err();
/// assert_eq!(violation.call, CallId(2));
/// ```
pub struct IncrementalChecker<M: Model> {
    model: M,
    engine: Engine<M>,
    calls: Vec<CallOf<M>>,
    /// The index in `calls` of each call that is still open.
    pending: BTreeMap<CallId, u32>,
    /// The events that have not been checked yet, as `(is_return, call index)`.
    events: VecDeque<(bool, u32)>,
    position: usize,
    violation: Option<NotLinearizable<M::State>>,
}

impl<M: Model> IncrementalChecker<M> {
    /// Creates a checker with an empty history.
    pub fn new(model: M) -> IncrementalChecker<M> {
        let engine = Engine::new(&[model.init()], false);
        IncrementalChecker {
            model,
            engine,
            calls: vec![],
            pending: BTreeMap::new(),
            events: VecDeque::new(),
            position: 0,
            violation: None,
        }
    }

    /// Records the invocation of a call.
    ///
    /// # Panics
    /// If a call with this ID is already open.
    pub fn invoke(&mut self, id: CallId, input: M::Input) {
        let call = self.calls.len() as u32;
        assert!(
            self.pending.insert(id, call).is_none(),
            "call {id} is already open"
        );
        self.calls.push(Call {
            id,
            input,
            output: None,
            invoked: self.position,
            returned: NEVER,
        });
        self.events.push_back((false, call));
        self.position += 1;
    }

    /// Records the return of a call.
    ///
    /// # Errors
    /// If the history so far is not linearizable. Every later event returns the same error.
    ///
    /// # Panics
    /// If no call with this ID is open.
    pub fn returned(
        &mut self,
        id: CallId,
        output: Option<M::Output>,
    ) -> Result<(), &NotLinearizable<M::State>> {
        let call = self
            .pending
            .remove(&id)
            .unwrap_or_else(|| panic!("call {id} is not open"));
        self.calls[call as usize].output = output;
        self.calls[call as usize].returned = self.position;
        self.events.push_back((true, call));
        self.position += 1;
        self.advance()
    }

    /// Records that the outcome of a call will never be known, as after a timeout.
    ///
    /// # Errors
    /// If the history so far is not linearizable.
    pub fn mark_unknown(&mut self, id: CallId) -> Result<(), &NotLinearizable<M::State>> {
        self.pending.remove(&id);
        self.advance()
    }

    /// Ends the history. Calls that are still open have an unknown outcome.
    ///
    /// # Errors
    /// If the history is not linearizable.
    pub fn finish(&mut self) -> Result<(), &NotLinearizable<M::State>> {
        self.pending.clear();
        self.advance()
    }

    /// Returns the number of events that have not been checked yet.
    pub fn undecided(&self) -> usize {
        self.events.len()
    }

    fn advance(&mut self) -> Result<(), &NotLinearizable<M::State>> {
        let context = Context {
            model: &self.model,
            calls: &self.calls,
        };
        while self.violation.is_none()
            && let Some(&(returns, call)) = self.events.front()
        {
            if !returns && self.pending.contains_key(&self.calls[call as usize].id) {
                break;
            }
            self.events.pop_front();
            let mut watchdog: fn(Progress) -> bool = unlimited;
            let step = if returns {
                self.engine.process_return(context, call, &mut watchdog)
            } else {
                self.engine.invoke(context, call, &mut watchdog)
            };
            match step {
                Ok(()) => {}
                Err(Halt::NotLinearizable(stuck)) => self.violation = Some(stuck),
                Err(Halt::Stopped) => {
                    unreachable!("a search without a limit must never stop early")
                }
            }
        }
        self.violation.as_ref().map_or(Ok(()), Err)
    }
}
