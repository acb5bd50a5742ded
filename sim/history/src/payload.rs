//! Type-erased wrappers for a service's requests, responses and stream events.
//!
//! Only the code that integrates a service with Squall (its pack) knows the concrete types. Other
//! crates can display, compare and serialize the wrapped values.
//!
//! ```text
//!   pack                    other crates                           pack
//!   Get { key } ──Op::new──► Op (verb, may_write, ...) ──get::<Get>()──► Get { key }
//! ```

use crate::access::Access;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value as Json;
use std::{
    any::Any,
    fmt::{Debug, Display, Formatter, Result},
    sync::Arc,
    time::Duration,
};

/// A service-specific value that can be displayed, compared and serialized.
///
/// This trait is implemented automatically for every type that meets its bounds.
pub trait Payload: Any + Debug + Display + erased_serde::Serialize + Send + Sync {
    /// Returns whether `other` has the same type as `self` and is equal to it.
    fn is(&self, other: &dyn Payload) -> bool;
}

impl<T: Any + Debug + Display + Serialize + PartialEq + Send + Sync> Payload for T {
    fn is(&self, other: &dyn Payload) -> bool {
        (other as &dyn Any)
            .downcast_ref::<T>()
            .is_some_and(|other| self == other)
    }
}

/// A request that a client sends to a service.
pub trait OpRequest: Payload {
    /// Returns the kind of the operation as one word, such as `put`.
    fn verb(&self) -> &'static str;

    /// Returns whether the operation can change the service's state.
    fn may_write(&self) -> bool;

    /// Returns whether the operation changes stored state.
    ///
    /// This is false for a write that a server handles only in memory, such as a keep-alive. The
    /// success of such a write does not show that the service can still store data.
    fn changes_stored_state(&self) -> bool {
        self.may_write()
    }

    /// Returns how long the operation may block by design, as a stream or a lock wait does. The
    /// default is zero.
    fn max_duration(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns whether the operation can change the cluster's membership.
    fn may_change_members(&self) -> bool {
        false
    }

    /// Returns the part of the service's state that the operation uses, such as a key, if the
    /// service's checkers can check each part without the others. The default is `None`.
    fn independent_part(&self) -> Option<String> {
        None
    }

    /// Returns the number of bytes that the client sends in addition to the serialized operation,
    /// such as padding that the history abbreviates. The default is 0.
    fn omitted_bytes(&self) -> usize {
        0
    }

    /// Returns the keys that the request names one by one.
    fn named_keys(&self) -> Vec<&str> {
        Vec::new()
    }

    /// Returns what the operation did to `key`, in order. `output` is its response if it succeeded.
    /// The list must have every change that the operation may have made to the key.
    fn accesses_to<'o>(&'o self, _key: &str, _output: Option<&'o Output>) -> Vec<Access<&'o str>> {
        Vec::new()
    }
}

macro_rules! bodies {
    ($($(#[doc = $about:literal])* $name:ident($of:ident);)*) => {
        $(
            $(#[doc = $about])*
            #[derive(Clone)]
            pub struct $name(Arc<dyn $of>);

            impl $name {
                /// Wraps a value and erases its type.
                pub fn new(body: impl $of) -> $name {
                    $name(Arc::new(body))
                }

                /// Returns the wrapped value, or `None` if its type is not `T`.
                pub fn get<T: $of>(&self) -> Option<&T> {
                    (&*self.0 as &dyn Any).downcast_ref::<T>()
                }
            }

            impl PartialEq for $name {
                fn eq(&self, other: &$name) -> bool {
                    self.0.is(&*other.0)
                }
            }

            impl Eq for $name {}

            impl Debug for $name {
                fn fmt(&self, f: &mut Formatter<'_>) -> Result {
                    Debug::fmt(&*self.0, f)
                }
            }

            impl Display for $name {
                fn fmt(&self, f: &mut Formatter<'_>) -> Result {
                    Display::fmt(&*self.0, f)
                }
            }

            impl Serialize for $name {
                fn serialize<S>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error>
                where
                    S: Serializer,
                {
                    erased_serde::serialize(&*self.0, serializer)
                }
            }
        )*
    };
}

bodies! {
    /// A type-erased request from a client to the system under test.
    Op(OpRequest);
    /// The type-erased response of a successful operation.
    Output(Payload);
    /// A type-erased message that a client receives during a streaming operation.
    StreamEvent(Payload);
}

impl Op {
    /// Returns the kind of the operation as one word, such as `put`.
    pub fn verb(&self) -> &'static str {
        self.0.verb()
    }

    /// Returns whether the operation can change the service's state.
    pub fn may_write(&self) -> bool {
        self.0.may_write()
    }

    /// Returns how long the operation may block by design, as a stream or a lock wait does.
    pub fn max_duration(&self) -> Duration {
        self.0.max_duration()
    }

    /// Returns whether the operation is an ordinary write: it changes stored state, does not block
    /// by design, and does not change the membership. A healthy service completes such a write
    /// promptly.
    pub fn is_plain_write(&self) -> bool {
        self.0.changes_stored_state() && !self.may_change_members() && self.max_duration().is_zero()
    }

    /// Returns whether the operation neither writes nor blocks by design.
    pub fn is_plain_read(&self) -> bool {
        !self.may_write() && self.max_duration().is_zero()
    }

    /// Returns whether the operation can change the cluster's membership.
    pub fn may_change_members(&self) -> bool {
        self.0.may_change_members()
    }

    /// Returns the part of the state that the operation uses, if it can be checked on its own.
    pub fn independent_part(&self) -> Option<String> {
        self.0.independent_part()
    }

    /// Returns the keys that the request names one by one.
    pub fn named_keys(&self) -> Vec<&str> {
        self.0.named_keys()
    }

    /// Returns what the operation did to `key`. `output` is its response if it succeeded.
    pub fn accesses_to<'o>(
        &'o self,
        key: &str,
        output: Option<&'o Output>,
    ) -> Vec<Access<&'o str>> {
        self.0.accesses_to(key, output)
    }

    /// Estimates the size of the request on the network, in bytes.
    pub fn size(&self) -> usize {
        serde_json::to_vec(self).map_or(0, |json| json.len()) + self.0.omitted_bytes()
    }
}

/// A request, response or stream event of an unknown service, kept as raw JSON. An untyped request
/// is assumed to be a write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Untyped(pub Json);

impl Display for Untyped {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        Display::fmt(&self.0, f)
    }
}

impl OpRequest for Untyped {
    fn verb(&self) -> &'static str {
        "operation"
    }

    fn may_write(&self) -> bool {
        true
    }
}

impl From<Untyped> for Op {
    fn from(body: Untyped) -> Op {
        Op::new(body)
    }
}

impl From<Untyped> for Output {
    fn from(body: Untyped) -> Output {
        Output::new(body)
    }
}

/// Returns `value` if it has at most 40 characters, or else its first 24 characters and its length
/// in bytes.
pub fn abbreviate(value: &str) -> String {
    match value.char_indices().nth(40) {
        None => value.to_string(),
        Some(_) => format!(
            "{}… ({} bytes)",
            value.chars().take(24).collect::<String>(),
            value.len()
        ),
    }
}
