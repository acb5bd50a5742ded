//! The start and the end of a run whose only node is a test program.

use crate::{context::RunContext, lifecycle::Lifecycle, membership::Membership, phases::commands};
use squall_env::Env;
use squall_history::{Event, EventKind, NodeId, Party, SimTime};
use squall_machine::SimEnv;
use std::time::Duration;

/// The interval at which the run tests whether the program has ended.
const POLL: Duration = Duration::from_millis(10);

/// The event that ends the faults early. It is not recorded.
pub(crate) const TEST_ENDED: Event = Event::custom(&EventKind {
    name: "end of the test",
    subject: None,
    about: "the test program has ended",
});

impl Lifecycle {
    /// Lets the setup phase end, and returns the plan's `test` once the faults of time 0 have started.
    pub async fn await_selected_test(self) -> String {
        self.state.lock().has_collected = true;
        while self.context.now() == SimTime(0) {
            SimEnv::sleep(POLL).await;
        }
        self.context
            .plan
            .selected_test()
            .unwrap_or_default()
            .to_string()
    }

    /// Reports that the node's test program has ended, which ends the faults. The checks follow if
    /// every such call has `needs_checks`.
    pub fn end_test(&self, needs_checks: bool) {
        *self.state.lock().test_end.get_or_insert(true) &= needs_checks;
        self.context
            .recorder
            .announce(self.context.now(), TEST_ENDED, Party::Node(self.node));
    }

    /// Gives `access` the output of the node's test program, which no fault affects.
    pub fn with_test_output<T>(&self, access: impl FnOnce(&mut String) -> T) -> T {
        access(&mut self.state.lock().test_output)
    }
}

/// Waits until the program has collected its tests, or has ended. It has its own time limit.
pub(crate) async fn await_collection(context: &RunContext, membership: &Membership) {
    let (machine, node) = (&context.machine, NodeId(1));
    let is_collecting = || {
        let state = membership.state(node);
        !state.has_collected && state.test_end.is_none()
    };
    while is_collecting() && machine.is_running(machine.node(node)) {
        context.sleep(POLL).await;
    }
}

/// Waits for the program, which has its own time limit, and runs the checks.
pub(crate) async fn finish(context: &RunContext, membership: &Membership) {
    let (machine, node) = (&context.machine, NodeId(1));
    let end = || {
        membership
            .command_handler(node)
            .and_then(|_| membership.state(node).test_end)
    };
    while end().is_none() && machine.is_running(machine.node(node)) {
        context.sleep(POLL).await;
    }
    if end() != Some(false) {
        commands::run_checks(context, membership, true).await;
    }
}
