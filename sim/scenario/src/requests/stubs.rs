//! Distinguishes a server under test that the tests start from a stub that they start for a node.

use super::{
    account::covers,
    recording::{CallKind, LeftOut, Recorded, Recording},
};
use crate::model::Prose;
use squall_history::OWN_SERVER;

const STUB: &str = "it goes to the tests' own server, but they also write to a node. To pair it \
    instead, list those writes in `except`";

impl Recording {
    /// Leaves out the requests to the tests' own host if they write to a node, except as in `except`.
    /// A server there is then a stub, and matters only if it changes something outside its memory.
    pub(crate) fn without_stubs(mut self, except: &[Prose]) -> Recording {
        let left_out = |request: &Recorded| LeftOut {
            line: request.line.clone(),
            reason: STUB.to_string(),
            has_changes: request.calls.iter().any(|call| call.kind != CallKind::Read),
        };
        let is_write_to_node = |request: &Recorded| {
            let is_exempt = except
                .iter()
                .any(|pattern| covers(&pattern.0, &left_out(request)));
            request.to.node != OWN_SERVER && !request.line.starts_with("GET ") && !is_exempt
        };
        if self.executions[0].iter().any(is_write_to_node) {
            let own = self.executions[0]
                .iter()
                .filter(|request| request.to.node == OWN_SERVER);
            self.left_out
                .extend(own.map(left_out).filter(|request| request.has_changes));
            for all in &mut self.executions {
                all.retain(|request| request.to.node != OWN_SERVER);
            }
        }
        self
    }
}
