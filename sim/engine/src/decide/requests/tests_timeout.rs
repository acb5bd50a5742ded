//! Finds out whether tests that run the server still wait for their response at a given time.
//!
//! A test framework may end a test, and reset its data, without any sign on the network. But it then
//! reports a failure. A rerun therefore only holds the tests' request, and lets them finish.

use super::Rerun;
use crate::Error;
use squall_history::SimTime;
use squall_run::{Control, Idle};
use std::time::Duration;

/// Returns a time for which the tests do wait, if they give up before `until`.
pub(super) fn measure(
    run_again: &mut Rerun<'_>,
    until: SimTime,
) -> Result<Option<Duration>, Error> {
    let mut failing_hold = |at_most| {
        let control = Control {
            idle: Some(Idle { until, at_most }),
            ..Control::default()
        };
        run_again(control).map(|record| record.tests_waited)
    };
    let Some(mut hold) = failing_hold(Duration::MAX)? else {
        return Ok(None);
    };
    // Tests that fail anyway say nothing about their timeout.
    if failing_hold(Duration::ZERO)?.is_some() {
        return Ok(None);
    }
    loop {
        hold /= 2;
        if hold.is_zero() || failing_hold(hold)?.is_none() {
            return Ok(Some(hold));
        }
    }
}
