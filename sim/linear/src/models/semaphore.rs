//! The models `semaphore` and `mutex-without-owners`.

use crate::{
    check::{CheckResult, Options, check_built_in},
    conversion::{InitialState, Parsed, UnsupportedCall, bad_input},
    model::Model,
    raw::{RawCall, RawHistory, RawOutcome, Value},
};

/// An operation on a semaphore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SemaphoreOp {
    /// Takes a permit.
    Acquire,
    /// Returns a permit.
    Release,
}

/// A semaphore whose permits all start free. Any process may release a permit, as in Knossos's
/// `mutex`.
///
/// | Call | Legal if | New state |
/// | --- | --- | --- |
/// | `acquire` | a permit is free | one more permit taken |
/// | `release` | a permit is taken | one permit fewer taken |
pub struct Semaphore {
    /// The total number of permits.
    pub permits: u64,
}

impl Model for Semaphore {
    /// The number of permits that are taken.
    type State = u64;
    type Input = SemaphoreOp;
    type Output = ();

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> u64 {
        0
    }

    fn step(&self, taken: &u64, input: &SemaphoreOp, _: Option<&()>) -> Option<u64> {
        match input {
            SemaphoreOp::Acquire => (*taken < self.permits).then(|| taken + 1),
            SemaphoreOp::Release => taken.checked_sub(1),
        }
    }

    fn show_state(&self, taken: &u64) -> String {
        match (self.permits, taken) {
            (1, 0) => "free".into(),
            (1, _) => "held".into(),
            (all, taken) => format!("{taken} of {all} taken"),
        }
    }

    fn show_call(&self, input: &SemaphoreOp, _: Option<&()>) -> String {
        match input {
            SemaphoreOp::Acquire => "acquire".into(),
            SemaphoreOp::Release => "release".into(),
        }
    }
}

pub(super) fn parse(call: &RawCall) -> Parsed<SemaphoreOp, ()> {
    if matches!(call.end, RawOutcome::Failed(_)) {
        return Ok(None);
    }
    Ok(Some(match &*call.kind {
        "acquire" | "lock" => (SemaphoreOp::Acquire, Some(())),
        "release" | "unlock" => (SemaphoreOp::Release, Some(())),
        _ => return bad_input(call, "acquire or release"),
    }))
}

/// Checks a semaphore history. The number of permits comes from [`Options::initial`], because a
/// history does not record it.
pub(super) fn check_raw(
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, UnsupportedCall> {
    let permits = |initial: &InitialState| match initial {
        InitialState::Value(Value::Int(n)) => u64::try_from(*n).ok().filter(|n| *n > 0),
        InitialState::Default
        | InitialState::Value(_)
        | InitialState::Keys(_)
        | InitialState::Unknown => None,
    };
    let Some(permits) = permits(&options.initial) else {
        let Some(first) = history.calls.first() else {
            return check_built_in(
                |_, _| vec![Semaphore { permits: 1 }],
                parse,
                true,
                history,
                options,
            );
        };
        let what = "the number of permits is missing; give it with --initial, as in `--initial 3`"
            .to_string();
        return Err(UnsupportedCall {
            kind: first.kind.to_string(),
            process: first.process.clone(),
            what,
        });
    };
    check_built_in(
        move |_, _| vec![Semaphore { permits }],
        parse,
        true,
        history,
        options,
    )
}
