//! The nodes' replicas of a replicated log, as reports show them.
//!
//! [`replay`] rebuilds every state of every replica from a history: completely if the nodes report
//! their appends, and in part from what the invariants of a binary have captured. [`steps`] chooses
//! the few changes that explain a violation, and [`figure`] lays out the replicas after each. The
//! terminal, the SVG image and the page all draw that layout.

mod captions;
mod citations;
mod figure;
mod log;
mod replay;
mod samples;
mod state;
mod steps;
mod storyboard;
#[cfg(test)]
mod tests;
mod text;

pub(crate) use citations::Part;
pub(crate) use figure::{Cell, Column, Row};
pub(crate) use replay::{Replicas, replay};
pub(crate) use samples::Samples;
pub(crate) use state::Replica;
pub(crate) use storyboard::{Frame, Storyboard};
pub(crate) use text::{logs_at, storyboard_text};
