//! Options and errors for converting raw calls to a model's inputs and outputs.

use crate::raw::{RawCall, RawOutcome, Value};
use squall_input::excerpt;

/// The initial state of the objects in a history.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum InitialState {
    /// The model's own default, such as nil or an empty collection.
    #[default]
    Default,
    /// One value that every key starts with.
    Value(Value),
    /// A value for each listed key. Other keys have the model's default.
    Keys(Vec<(Value, Value)>),
    /// Any state, as when the history is an excerpt from a longer one.
    Unknown,
}

impl InitialState {
    /// Returns the initial value given for `key`, or `None` if it is unknown or the model's
    /// default.
    pub fn value_of(&self, key: Option<&Value>) -> Option<&Value> {
        match self {
            InitialState::Default | InitialState::Unknown => None,
            InitialState::Value(value) => Some(value),
            InitialState::Keys(all) => all
                .iter()
                .find(|(name, _)| Some(name) == key)
                .map(|(_, value)| value),
        }
    }
}

/// The result of converting a raw call: the model's input and, if observed, its output. `Ok(None)`
/// means that the call had no effect and is left out of the check.
pub type Parsed<I, O> = Result<Option<(I, Option<O>)>, UnsupportedCall>;

/// The error for a call that a model cannot interpret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{}` by process {process}: {what}", excerpt(.kind))]
pub struct UnsupportedCall {
    /// The name of the call's operation.
    pub kind: String,
    /// The process that made the call.
    pub process: Value,
    /// A description of the problem.
    pub what: String,
}

/// Returns the error for a call whose kind or input the model does not support. `expects` describes
/// the calls that the model supports.
pub fn bad_input<T>(call: &RawCall, expects: &str) -> Result<T, UnsupportedCall> {
    let what = format!(
        "invoked with `{}`; this model takes {expects}",
        excerpt(&call.input.to_string())
    );
    Err(UnsupportedCall {
        kind: call.kind.to_string(),
        process: call.process.clone(),
        what,
    })
}

/// Returns the error for a call whose result the model does not support. `expects` describes the
/// results that the model supports.
pub fn bad_output<T>(call: &RawCall, expects: &str) -> Result<T, UnsupportedCall> {
    let outcome = match &call.end {
        RawOutcome::Ok(Some(value)) => format!("answered with `{}`", excerpt(&value.to_string())),
        RawOutcome::Ok(None) => "returned no value".to_string(),
        RawOutcome::Failed(Some(why)) => format!("failed with `{}`", excerpt(&why.to_string())),
        RawOutcome::Failed(None) => "failed".to_string(),
        RawOutcome::Unknown => "did not return".to_string(),
    };
    let what = format!("{outcome}; this model takes {expects}");
    Err(UnsupportedCall {
        kind: call.kind.to_string(),
        process: call.process.clone(),
        what,
    })
}
