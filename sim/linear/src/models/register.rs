//! The model `register`, also called `cas-register`.

use crate::{
    call::NEVER,
    check::{CheckResult, Options, check_erased},
    conversion::{InitialState, Parsed, UnsupportedCall, bad_input, bad_output},
    erased::{Erased, OpaqueCall, RecentValues, typed},
    model::{CallOf, Model, OpKind},
    raw::{RawCall, RawHistory, RawOutcome, Value},
};
use std::{fmt, hash::Hash};

/// An operation on a [`Register`] that holds a `V`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RegisterOp<V> {
    /// Reads the value.
    Read,
    /// Writes this value.
    Write(V),
    /// Compare-and-swap: writes `to` if the register holds `from`.
    Cas {
        /// The expected value.
        from: V,
        /// The new value.
        to: V,
    },
}

/// The response of a [`Register`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RegisterResponse<V> {
    /// A read returned this value.
    Holds(V),
    /// A write succeeded.
    Written,
    /// A compare-and-swap succeeded (`true`) or found another value (`false`).
    Swapped(bool),
}

/// A register with compare-and-swap. The field is the register's initial value.
///
/// | Call | Response | New state |
/// | --- | --- | --- |
/// | `read` | the value | unchanged |
/// | `write v` | none | `v` |
/// | `cas [e v]`, if the value is `e` | success | `v` |
/// | `cas [e v]`, otherwise | failure | unchanged |
pub struct Register<V>(pub V);

impl<V: Clone + Eq + Hash + fmt::Display> Model for Register<V> {
    type State = V;
    type Input = RegisterOp<V>;
    type Output = RegisterResponse<V>;

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> V {
        self.0.clone()
    }

    fn step(
        &self,
        state: &V,
        input: &RegisterOp<V>,
        output: Option<&RegisterResponse<V>>,
    ) -> Option<V> {
        match (input, output) {
            (RegisterOp::Read, Some(RegisterResponse::Holds(value))) => {
                (value == state).then(|| state.clone())
            }
            (RegisterOp::Read, None) => Some(state.clone()),
            (RegisterOp::Write(value), Some(RegisterResponse::Written) | None) => {
                Some(value.clone())
            }
            (RegisterOp::Cas { from, to }, Some(RegisterResponse::Swapped(true))) => {
                (from == state).then(|| to.clone())
            }
            (RegisterOp::Cas { from, .. }, Some(RegisterResponse::Swapped(false))) => {
                (from != state).then(|| state.clone())
            }
            (RegisterOp::Cas { from, to }, None) => Some(if from == state {
                to.clone()
            } else {
                state.clone()
            }),
            // The response does not match the kind of operation.
            _ => None,
        }
    }

    fn op_kind(&self, input: &RegisterOp<V>, output: Option<&RegisterResponse<V>>) -> OpKind {
        match (input, output) {
            (RegisterOp::Read, _)
            | (RegisterOp::Cas { .. }, Some(RegisterResponse::Swapped(false))) => OpKind::Observes,
            (RegisterOp::Cas { from, to }, Some(RegisterResponse::Swapped(true)) | None)
                if from == to =>
            {
                OpKind::Observes
            }
            (RegisterOp::Write(_), Some(RegisterResponse::Written) | None) => OpKind::Overwrites,
            (RegisterOp::Cas { .. }, Some(RegisterResponse::Swapped(true)) | None) => OpKind::Sets,
            _ => OpKind::Changes,
        }
    }

    fn same_output(
        &self,
        one: Option<&RegisterResponse<V>>,
        other: Option<&RegisterResponse<V>>,
    ) -> bool {
        one == other
    }

    fn depends_on(
        &self,
        call: (&RegisterOp<V>, Option<&RegisterResponse<V>>),
        dependency: (&RegisterOp<V>, Option<&RegisterResponse<V>>),
    ) -> bool {
        let (RegisterOp::Write(written) | RegisterOp::Cas { to: written, .. }, _) = dependency
        else {
            return false;
        };
        match call {
            (RegisterOp::Read, Some(RegisterResponse::Holds(seen))) => seen == written,
            // An indeterminate compare-and-swap may have succeeded, and other calls may depend on
            // that.
            (RegisterOp::Cas { from, .. }, Some(RegisterResponse::Swapped(true)) | None) => {
                from == written
            }
            // A failed compare-and-swap may have observed any other value.
            (RegisterOp::Cas { .. }, Some(RegisterResponse::Swapped(false))) => true,
            _ => false,
        }
    }

    fn show_state(&self, state: &V) -> String {
        show_value(state)
    }

    fn show_call(&self, input: &RegisterOp<V>, output: Option<&RegisterResponse<V>>) -> String {
        match (input, output) {
            (RegisterOp::Read, Some(RegisterResponse::Holds(value))) => {
                format!("read: {}", show_value(value))
            }
            (RegisterOp::Read, _) => "read".into(),
            (RegisterOp::Write(value), _) => format!("write {}", show_value(value)),
            (RegisterOp::Cas { from, to }, Some(RegisterResponse::Swapped(false))) => {
                format!("cas {} to {}: failed", show_value(from), show_value(to))
            }
            (RegisterOp::Cas { from, to }, _) => {
                format!("cas {} to {}", show_value(from), show_value(to))
            }
        }
    }
}

/// Displays a value, with `""` for one that would otherwise be invisible.
fn show_value(value: &impl fmt::Display) -> String {
    let text = value.to_string();
    if text.is_empty() {
        "\"\"".to_string()
    } else {
        text
    }
}

pub(super) fn parse(call: &RawCall) -> Parsed<RegisterOp<Value>, RegisterResponse<Value>> {
    let failed = matches!(call.end, RawOutcome::Failed(_));
    let (input, output) = match &*call.kind {
        "read" | "get" => match &call.end {
            RawOutcome::Failed(_) => return Ok(None),
            RawOutcome::Ok(None) => (RegisterOp::Read, None),
            RawOutcome::Ok(Some(value)) => (
                RegisterOp::Read,
                Some(RegisterResponse::Holds(value.clone())),
            ),
            RawOutcome::Unknown => (RegisterOp::Read, None),
        },
        "write" | "put" if failed => return Ok(None),
        "write" | "put" => (
            RegisterOp::Write(call.input.clone()),
            Some(RegisterResponse::Written),
        ),
        "cas" => {
            let Value::List(pair) = &call.input else {
                return bad_input(call, "`[from to]`");
            };
            let [from, to] = &pair[..] else {
                return bad_input(call, "`[from to]`");
            };
            let output = match &call.end {
                RawOutcome::Ok(None) => RegisterResponse::Swapped(true),
                RawOutcome::Ok(Some(Value::Bool(yes))) => RegisterResponse::Swapped(*yes),
                RawOutcome::Ok(Some(value)) if *value == call.input => {
                    RegisterResponse::Swapped(true)
                }
                RawOutcome::Ok(Some(_)) => return bad_output(call, "true or false"),
                // As in Jepsen, a failed call had no effect. The reason `false` also says that it
                // observed another value.
                RawOutcome::Failed(Some(Value::Bool(false))) => RegisterResponse::Swapped(false),
                RawOutcome::Failed(_) => return Ok(None),
                RawOutcome::Unknown => RegisterResponse::Swapped(true),
            };
            (
                RegisterOp::Cas {
                    from: from.clone(),
                    to: to.clone(),
                },
                Some(output),
            )
        }
        _ => return bad_input(call, "read, write or cas"),
    };
    Ok(Some((input, output)))
}

/// Checks a register history. Each key starts with nil, with the given initial value or, if that is
/// unknown, with any of `possible_initial_values`.
pub(super) fn check_raw(
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, UnsupportedCall> {
    let initial = options.initial.clone();
    let models = move |key: Option<&Value>, calls: &[OpaqueCall]| match &initial {
        InitialState::Unknown => possible_initial_values(&typed(calls))
            .into_iter()
            .map(|value| Erased::plain(Register(value)))
            .collect(),
        initial => vec![Erased::plain(Register(
            initial.value_of(key).cloned().unwrap_or(Value::Nil),
        ))],
    };
    // Register histories are the longest, so they avoid the copies and allocations of the generic
    // `judge`.
    let (mut inputs, mut outputs) = (RecentValues::new(), RecentValues::new());
    let mut parse = |call: &RawCall| {
        Ok(parse(call)?.map(|(input, output)| {
            (
                inputs.input(input),
                output.map(|output| outputs.output(output)),
            )
        }))
    };
    let result = check_erased(&models, &mut parse, true, history, options)?;
    Ok(options.conclude(history, result))
}

/// Returns the candidates for an unknown initial value: each value that was read or compared before
/// the first write returned, and a placeholder for all other values.
fn possible_initial_values(calls: &[CallOf<Register<Value>>]) -> Vec<Value> {
    let writes = calls.iter().filter(|c| {
        matches!(
            c.output,
            Some(RegisterResponse::Written | RegisterResponse::Swapped(true))
        )
    });
    let first = writes.map(|c| c.returned).min().unwrap_or(NEVER);
    let mut all = vec![Value::text("something else")];
    for call in calls.iter().filter(|c| c.invoked < first) {
        let value = match (&call.input, &call.output) {
            (RegisterOp::Read, Some(RegisterResponse::Holds(value))) => value,
            (RegisterOp::Cas { from, .. }, _) => from,
            _ => continue,
        };
        if !all.contains(value) {
            all.push(value.clone());
        }
    }
    all
}
