//! Removes the parts of the exam that a failure does not need.

use super::{oracle::FailingRun, shrinker::Shrinker};
use squall_history::{ExamPart, exam_part_at};

impl Shrinker<'_> {
    /// Leaves only the part in which `run` has its violation, or else removes the earlier parts one by one.
    pub(super) fn drop_exam_parts(&mut self, run: &FailingRun) {
        let Some(last) = exam_part_at(&run.history, run.at) else {
            return;
        };
        let mut earlier = self.best.exam();
        earlier.retain(|part| *part < last);
        let alone = self.best.retaining_exam(|part| part == last);
        if earlier.is_empty() || self.offer_first(vec![alone.into_written()]) {
            return;
        }
        for removed in earlier {
            let smaller = self.best.retaining_exam(|part: ExamPart| part != removed);
            self.offer_first(vec![smaller.into_written()]);
        }
    }
}
