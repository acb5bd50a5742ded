//! The changes with which the engine reruns a plan's `resend` section, to compare the results.

use serde::{Deserialize, Serialize};
use squall_history::{NodeId, SimTime};
use std::time::Duration;

/// The changes to one rerun. The default has none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Control {
    /// The order in which the requests are sent, in place of the interruption.
    pub order: Option<Order>,
    /// If true, the service gets much more time to settle.
    pub is_patient: bool,
    /// If true, every request comes a little later, which shows the values that depend on the time.
    pub is_shifted: bool,
    /// The time that passes between the preparation of the data and the pair.
    pub age: Duration,
    /// The time for which tests that run the server wait, if all pauses must fit into it.
    pub time_limit: Option<Duration>,
    /// If set, no request is sent, and the run only shows whether those tests wait for so long.
    pub idle: Option<Idle>,
}

/// The length of a hold of the tests' request, during which nothing else is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Idle {
    /// The time at which it ends.
    pub until: SimTime,
    /// Its greatest length.
    pub at_most: Duration,
}

/// A kind of pause, with the number of such pauses that would use up a [`Control::time_limit`].
#[derive(Clone, Copy)]
pub(crate) enum Pause {
    Hold = 4,
    LongWait = 5,
    Settling = 10,
    Gap = 25,
}

impl Control {
    /// Returns whether the run is the plan's own, if perhaps with shorter pauses.
    pub fn is_as_planned(&self) -> bool {
        self.is_disturbed() && !self.is_patient && !self.is_shifted
    }

    /// Returns whether the run has the plan's pair or cut.
    pub fn is_disturbed(&self) -> bool {
        self.order.is_none() && self.idle.is_none()
    }

    /// Returns the length of a pause that usually takes `time`.
    pub(crate) fn fit(&self, pause: Pause, time: Duration) -> Duration {
        (self.time_limit).map_or(time, |limit| time.min(limit / pause as u32))
    }
}

/// A way to send a request and its partner, or its retry, one after the other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// Whether each is sent at all.
    pub sends: [bool; 2],
    /// If true, the partner comes first.
    pub is_swapped: bool,
    /// If true, later requests cannot use the values in the response to the first.
    pub loses_response: bool,
    /// The node that is killed and restarted between the request and its retry.
    pub killed: Option<NodeId>,
}
