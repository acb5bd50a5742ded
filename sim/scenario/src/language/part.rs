//! The parts of a value that the shrinker may change.

use crate::target::Target;
use squall_effect::Span;
use squall_history::NodeId;
use std::time::Duration;

/// A mutable reference to a part of a value that the shrinker may change.
#[derive(Debug)]
pub enum Part<'a> {
    /// The target of a fault.
    Target(&'a mut Target),
    /// An ordered list of nodes.
    Nodes(&'a mut Vec<NodeId>),
    /// Groups of nodes.
    Groups(&'a mut Vec<Vec<NodeId>>),
    /// A duration.
    Time(&'a mut Duration),
    /// A duration or a range of durations.
    Span(&'a mut Span),
    /// A number, with the minimum and the maximum that it may be set to.
    Number(&'a mut u64, u64, u64),
    /// A boolean.
    Flag(&'a mut bool),
}

/// A callback that receives the YAML key and the [`Part`] for each part of a value.
pub type Visit<'v> = dyn FnMut(&'static str, Part<'_>) + 'v;
