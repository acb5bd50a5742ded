//! The `test` key, which selects one test of a system file's test program.

use super::scenario::Scenario;
use crate::{
    Decoder,
    language::{Value, as_text},
    yaml::{Diagnostic, Node},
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

impl Scenario {
    /// Returns the one test that the test program runs, or `None` if it runs all.
    #[doc(hidden)]
    pub fn selected_test(&self) -> Option<&str> {
        self.test.as_ref().map(|it| it.0.as_str())
    }
}

/// Reports a `test` key if the system has no test program.
pub(super) fn check(d: &mut Decoder, scenario: &Scenario, tree: &Node) {
    // A plan can be read without its system file, but not run.
    let lacks_file = scenario.profile.binary.is_none() && scenario.system_file.is_some();
    if scenario.test.is_some() && !scenario.runs_test() && !lacks_file {
        let place = tree.get("test").unwrap_or(tree).place;
        let error = Diagnostic::new(place, "`test` needs a system file with a test program");
        d.mistakes
            .push(error.help("remove it, or pass that file with `--system`"));
    }
}
