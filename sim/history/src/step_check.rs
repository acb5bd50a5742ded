//! The record of what a step requires or forbids.

use crate::{Event, OpId, SimTime};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A stage of an assertion of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepCheck {
    /// The id of the step.
    pub step: String,
    /// The event that it requires or forbids.
    pub event: Event,
    /// The stage.
    pub stage: CheckStage,
}

/// The stages of a [`StepCheck`]. A required event has one, and the other assertions two.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CheckStage {
    /// The required event has occurred in time.
    Met,
    /// The time for the required event has passed.
    Missed(Miss),
    /// The event is forbidden from this entry on.
    Forbidden {
        /// The number of occurrences that are allowed.
        at_most: u32,
    },
    /// The event is no longer forbidden.
    Allowed,
    /// The step has fired a request that must fail.
    Requested,
    /// That request was rejected, or timed out.
    RequestFailed,
    /// That request has had its effect.
    RequestSucceeded {
        /// The time at which that was known.
        at: SimTime,
    },
}

/// The facts about a required event that did not occur in time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Miss {
    /// The start of the wait.
    pub since: SimTime,
    /// The number of occurrences that were required.
    pub count: u32,
    /// The number that there were.
    pub seen: u32,
    /// For an acknowledgement, the first operations that should have got one.
    pub attempts: Vec<OpId>,
    /// A description of what happened instead.
    pub meanwhile: String,
}

/// Writes a phrase whose subject is the run.
impl fmt::Display for StepCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let step = &self.step;
        let event = self.event.name();
        match self.stage {
            CheckStage::Met => write!(f, "has `{event}` in time for the step {step}"),
            CheckStage::Missed(_) => write!(f, "lacks `{event}`, which the step {step} requires"),
            CheckStage::Forbidden { .. } => write!(f, "forbids `{event}` from the step {step} on"),
            CheckStage::Allowed => write!(f, "allows `{event}` again after the step {step}"),
            CheckStage::Requested => write!(f, "expects the request of the step {step} to fail"),
            CheckStage::RequestFailed => write!(f, "has a failed request in the step {step}"),
            CheckStage::RequestSucceeded { .. } => {
                write!(f, "has a successful request in the step {step}")
            }
        }
    }
}
