//! The `test` key, which selects one test of a system file's test program.

use crate::{
    Decoder,
    language::{Value, as_text},
    yaml::Node,
};
use serde_json::json;

/// The value of `test` with which the program lists its tests, and runs none.
pub const LIST_TESTS: &str = "--list";

/// The name of a test, as its runner lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TestName(pub(crate) String);

impl Value for TestName {
    as_text!("a test's name", json!({ "type": "string", "minLength": 1 }));

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let read = |text: &str| {
            (!text.is_empty() && !text.contains('\0')).then(|| TestName(text.to_string()))
        };
        decoder.scalar(node, "a test's name", read)
    }
}
