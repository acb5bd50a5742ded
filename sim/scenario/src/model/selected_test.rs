//! The test that a scenario selects.

use super::spec::Spec;
use crate::{
    Decoder,
    yaml::{Diagnostic, Node},
};

impl Spec {
    /// Returns the one test that the test program runs, or `None` if it runs all.
    pub fn selected_test(&self) -> Option<&str> {
        self.test.as_ref().map(|test| test.0.as_str())
    }
}

/// Reports a `test` key if the system has no test program.
pub(super) fn check(d: &mut Decoder, scenario: &Spec, tree: &Node) {
    // A plan can be read without its system file, but not run.
    let lacks_file = scenario.profile.binary.is_none() && scenario.system_file.is_some();
    if scenario.test.is_some() && !scenario.runs_test() && !lacks_file {
        let place = tree.get("test").unwrap_or(tree).place;
        let error = Diagnostic::new(place, "`test` needs a system file with a test program");
        d.mistakes
            .push(error.help("remove it, or pass that file with `--system`"));
    }
}
