//! Holds the plan back while a fault of the kind `exam` examines the nodes.

use super::Faults;
use crate::recovery::exam::Exam;
use squall_history::{ExamPart, FaultRef};
use std::{future::poll_fn, pin::pin};

impl Faults<'_> {
    /// Ends the active faults, and takes the exam. All that is scheduled moves by its length.
    pub(super) async fn take_exam(&mut self, fault: FaultRef, parts: Vec<ExamPart>) {
        let (interpreter, context) = (self.interpreter, &self.interpreter.context);
        let start = context.now();
        let remaining = context.faults_end().since(start);
        context.past().close(start);
        self.end_running(|_| true);
        self.perform_follow_ups();
        self.end_active_faults();
        self.is_examining = true;
        let mut exam = pin!(Exam::take_step(interpreter, fault, parts));
        // A node that a trigger holds at a call must be released meanwhile.
        loop {
            let awaited = tokio::select! {
                biased;
                () = &mut exam => break,
                awaited = poll_fn(|cx| context.recorder.poll_event(cx)) => awaited,
            };
            self.handle_heard_calls();
            self.handle_event(awaited);
        }
        self.is_examining = false;
        self.suspend(context.now().since(start));
        context.extend_faults(remaining);
        self.fit_end_to_steps();
    }
}
