//! The operations and responses of a custom service, and their form in a history.

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::Value as Json;
use squall_history::{NodeId, Op, OpRequest, Output};
use std::{
    collections::BTreeSet,
    fmt::{Debug, Display, Formatter, Result},
    hash::Hash,
    sync::Mutex,
};

/// An operation that a client can invoke. Any serde type will do.
///
/// Reports name the operations of an enum after its variants.
pub trait Operation:
    Serialize + DeserializeOwned + Clone + Debug + Eq + Hash + Send + Sync + 'static
{
    /// Returns whether the operation never changes state. A read is retried even if the outcome of
    /// an attempt is unknown.
    fn is_read(&self) -> bool {
        false
    }

    /// Returns the object that the operation accesses, such as a key. Objects must be independent,
    /// because each is checked separately. The default, `None`, means that there is a single
    /// object.
    fn object(&self) -> Option<String> {
        None
    }

    /// Returns a read that clients send after the faults have stopped, to verify the data that this
    /// operation accessed. By default, returns the operation itself if it is a read, and `None`
    /// otherwise.
    fn final_read(&self) -> Option<Self> {
        self.is_read().then(|| self.clone())
    }
}

/// The response to an operation. This is implemented for every suitable serde type.
pub trait Response:
    Serialize + DeserializeOwned + Clone + Debug + PartialEq + Send + Sync + 'static
{
}

impl<T: Serialize + DeserializeOwned + Clone + Debug + PartialEq + Send + Sync + 'static> Response
    for T
{
}

/// An operation as stored in a history.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct OpPayload<O>(pub(crate) O);

/// A response as stored in a history.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct ResponsePayload<A>(pub(crate) A);

/// The conversions between a harness's types and the values in a history.
pub(crate) struct Payloads<O, A> {
    pub(crate) request: fn(&Op) -> Option<&O>,
    pub(crate) response: fn(&Output) -> Option<&A>,
    /// Converts a client's response, or explains why it does not fit the operation.
    pub(crate) store: fn(&O, A) -> std::result::Result<Output, String>,
    /// Returns the only node that may serve an operation, if there is one.
    pub(crate) replica: fn(&Op) -> Option<NodeId>,
}

impl<O: Operation, A: Response> Payloads<O, A> {
    pub(crate) const CUSTOM: Self = Payloads {
        request: |op| Some(&op.get::<OpPayload<O>>()?.0),
        response: |output| Some(&output.get::<ResponsePayload<A>>()?.0),
        store: |_, response| Ok(Output::new(ResponsePayload(response))),
        replica: |_| None,
    };
}

/// Formats a JSON value for reports, such as `put key a, value 3`.
fn describe(json: &Json) -> String {
    match json {
        Json::Null => "nothing".to_string(),
        Json::String(text) => squall_history::abbreviate(text),
        Json::Array(items) => items.iter().map(describe).collect::<Vec<_>>().join(", "),
        Json::Object(fields) => fields
            .iter()
            .map(|(name, value)| format!("{name} {}", describe(value)))
            .collect::<Vec<_>>()
            .join(", "),
        Json::Bool(_) | Json::Number(_) => json.to_string(),
    }
}

fn to_value(value: &impl Serialize) -> Json {
    serde_json::to_value(value).unwrap_or(Json::Null)
}

macro_rules! impl_formatting {
    ($($name:ident),*) => {$(
        impl<T: Debug> Debug for $name<T> {
            fn fmt(&self, f: &mut Formatter<'_>) -> Result {
                self.0.fmt(f)
            }
        }

        impl<T: Serialize> Display for $name<T> {
            fn fmt(&self, f: &mut Formatter<'_>) -> Result {
                f.write_str(&describe(&to_value(&self.0)))
            }
        }
    )*};
}

impl_formatting!(OpPayload, ResponsePayload);

/// The operation names seen so far, interned as `&'static str`. If the operation type is an enum,
/// these are the names of its variants.
static VERBS: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());

impl<O: Operation> OpRequest for OpPayload<O> {
    fn verb(&self) -> &'static str {
        let json = to_value(&self.0);
        let verb = match &json {
            Json::String(name) => name,
            Json::Object(fields) if fields.len() == 1 => fields
                .keys()
                .next()
                .expect("a map of length 1 must have a key"),
            _ => "operation",
        };
        let mut verbs = VERBS
            .lock()
            .expect("the `VERBS` mutex must not be poisoned");
        if let Some(known) = verbs.get(verb) {
            return known;
        }
        // A string type has a different name for every value, so the number of names is capped.
        let verb: &'static str = if verbs.len() < 1_000 {
            Box::leak(verb.to_string().into_boxed_str())
        } else {
            "operation"
        };
        verbs.insert(verb);
        verb
    }

    fn may_write(&self) -> bool {
        !self.0.is_read()
    }
}
