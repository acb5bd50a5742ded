//! The part of a calibration that describes a stack of services.

use crate::{
    Decoder,
    language::{Value, arguments, as_text},
    target::RoleTarget,
    values::Number,
    yaml::Node,
};
use serde_json::json;

/// The longest series of requests that a calibration distinguishes.
pub(crate) const REQUESTS_MAX: u64 = 12;

/// The name of a role in the system file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RoleName(pub(crate) String);

impl Value for RoleName {
    as_text!("the name of a role", json!({ "type": "string" }));

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        // A sweep's stored calibration is read without its system.
        if decoder.scope.service.is_some() {
            RoleTarget::read_index(decoder, node)?;
        }
        let text = decoder.text(node, &Self::form())?;
        Some(RoleName(text.to_string()))
    }
}

arguments! {
    /// A role that sends requests to another.
    pub(crate) struct Dependency, "a dependency" {
        /// the role that opens the connections
        caller: RoleName,
        /// the role that accepts them
        callee: RoleName,
        /// the number of requests that the caller sends in a row, as in a transaction
        requests: Number<1, REQUESTS_MAX> = Number(1),
    }
}

impl Eq for Dependency {}
