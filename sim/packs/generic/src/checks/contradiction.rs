//! A violation of linearizability that was found without a search.

use super::calls::Object;
use squall_collections::DynSort;
use squall_history::OpId;
use squall_judge::{Verdict, Witness};
use squall_linear::RawCall;

/// A response that no order of the calls allows.
#[derive(Debug)]
pub(crate) struct Contradiction<'c> {
    pub(crate) culprit: &'c RawCall,
    /// The calls that contradict it.
    pub(crate) others: Vec<&'c RawCall>,
    pub(crate) reasons: Vec<String>,
}

/// Returns the id of the operation that `call` represents.
pub(crate) fn op_id(call: &RawCall) -> OpId {
    OpId(call.id.0)
}

impl Contradiction<'_> {
    /// Returns the violation. The calls must be those of `object`.
    pub(crate) fn into_verdict(self, object: &Object<'_>) -> Verdict {
        let culprit = object
            .calls()
            .find(|call| call.op.id == op_id(self.culprit));
        let culprit = culprit.expect("the call belongs to the object");
        let summary = format!(
            "{} by {} returned {}, but no order of the operations allows that",
            culprit.request,
            culprit.op.client,
            culprit.response.expect("the call has succeeded"),
        );
        let mut ops = Vec::from_iter(self.others.into_iter().chain([self.culprit]).map(op_id));
        ops.dyn_sort();
        ops.dedup();
        let mut witness = Witness::new("no-order", culprit.ended(), ops, summary);
        witness.details = self.reasons;
        witness.into()
    }
}
