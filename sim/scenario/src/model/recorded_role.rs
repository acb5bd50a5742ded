//! An entry of a plan's `node_roles`.

use crate::{
    Decoder,
    language::{Value, as_text},
    yaml::Node,
};
use serde_json::json;

/// The role that a node had when a plan was made. The system file may no longer have it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RecordedRole(pub(super) String);

impl Value for RecordedRole {
    as_text!("the name of a role", json!({ "type": "string" }));

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let text = decoder.text(node, &Self::form())?;
        Some(RecordedRole(text.to_string()))
    }
}
