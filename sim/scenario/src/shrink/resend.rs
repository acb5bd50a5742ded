//! Removes the requests around a pair or a cut that its failure does not need.

use super::shrinker::Shrinker;

impl Shrinker<'_> {
    /// Returns false if the plan has no `resend` section.
    pub(super) fn drop_requests(&mut self) -> bool {
        let Some(resend) = self.best.resend() else {
            return false;
        };
        // A later request may need the variables of an earlier one, and so is removed first.
        for index in (0..resend.before.0.len() + resend.after.0.len()).rev() {
            if let Some(shorter) = self.best.resend().and_then(|resend| resend.without(index)) {
                self.offer((*self.best).clone().with_resend(shorter));
            }
        }
        self.drop_faults();
        true
    }
}
