//! Simple reference algorithms that verify the optimized searches: a brute-force search, and the
//! replay of a linearization.

use crate::{
    call::{CallId, NEVER},
    model::{CallOf, Model},
};

/// Returns whether the history is linearizable, by trying every order that respects real time. This
/// takes exponential time, so use it only on small histories.
pub fn some_order_exists<M: Model>(model: &M, calls: &[CallOf<M>]) -> bool {
    let remaining: Vec<&CallOf<M>> = calls.iter().collect();
    can_complete(model, &model.init(), &remaining)
}

fn can_complete<M: Model>(model: &M, state: &M::State, remaining: &[&CallOf<M>]) -> bool {
    if remaining.iter().all(|c| c.returned == NEVER) {
        return true;
    }
    let first_return = remaining.iter().map(|c| c.returned).min().unwrap_or(NEVER);
    remaining
        .iter()
        .enumerate()
        .filter(|(_, c)| c.invoked < first_return)
        .any(|(i, c)| {
            let output = if c.returned == NEVER {
                None
            } else {
                c.output.as_ref()
            };
            let Some(next) = model.step(state, &c.input, output) else {
                return false;
            };
            let rest: Vec<&CallOf<M>> = remaining
                .iter()
                .enumerate()
                .filter(|(j, _)| *j != i)
                .map(|(_, c)| *c)
                .collect();
            can_complete(model, &next, &rest)
        })
}

/// Verifies that `order` is a linearization of `calls`.
///
/// The order must contain every call that returned, contain no call twice, respect real time, and
/// be legal under the model.
///
/// # Errors
/// A description of the first violation of these rules.
///
/// # Examples
/// ```
/// use squall_linear::{Call, CallId, Register, RegisterOp, RegisterResponse, replay};
///
/// let call = |id, input, output, invoked, returned| {
///     Call { id: CallId(id), input, output: Some(output), invoked, returned }
/// };
/// // The calls overlap, but the read observed the write.
/// let calls = [
///     call(1, RegisterOp::Read, RegisterResponse::Holds(7), 0, 3),
///     call(2, RegisterOp::Write(7), RegisterResponse::Written, 1, 2),
/// ];
/// assert!(replay(&Register(0), &calls, &[CallId(2), CallId(1)]).is_ok());
/// assert!(replay(&Register(0), &calls, &[CallId(1), CallId(2)]).is_err());
/// ```
pub fn replay<M: Model>(model: &M, calls: &[CallOf<M>], order: &[CallId]) -> Result<(), String> {
    let by_id: std::collections::BTreeMap<CallId, &CallOf<M>> =
        calls.iter().map(|c| (c.id, c)).collect();
    let mut state = model.init();
    let mut latest = 0;
    let mut seen = std::collections::BTreeSet::new();
    for id in order {
        let call = by_id
            .get(id)
            .ok_or_else(|| format!("call {id} is not in the history"))?;
        if !seen.insert(*id) {
            return Err(format!("call {id} occurs twice in the order"));
        }
        // Real time: a call must not follow one that was invoked after it returned.
        if call.returned < latest {
            return Err(format!(
                "call {id} is ordered after a call that was invoked after it returned"
            ));
        }
        latest = latest.max(call.invoked);
        let output = if call.returned == NEVER {
            None
        } else {
            call.output.as_ref()
        };
        let shown = || {
            format!(
                "`{}` in state {}",
                model.show_call(&call.input, call.output.as_ref()),
                model.show_state(&state)
            )
        };
        state = model
            .step(&state, &call.input, output)
            .ok_or_else(|| format!("call {id} is illegal: {}", shown()))?;
    }
    match calls
        .iter()
        .find(|c| c.returned != NEVER && !seen.contains(&c.id))
    {
        None => Ok(()),
        Some(missing) => Err(format!(
            "call {} returned, but is missing from the order",
            missing.id
        )),
    }
}
