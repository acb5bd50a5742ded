//! The resolved form of a fault on messages, which a run applies.

use crate::Link;
use squall_history::MessageFilter;
use std::{fmt, time::Duration};

/// The action of a fault on the messages that it selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageAction {
    /// Loses them.
    Drop,
    /// Delivers each this much later.
    Delay(Duration),
    /// Delivers them when the fault ends.
    Hold,
    /// Resets each request's connection for its sender, and still delivers it when the fault ends.
    Duplicate,
}

/// A fault on messages, with its targets resolved.
#[derive(Clone, Debug, PartialEq)]
pub struct MessageRule {
    /// The action on the selected messages.
    pub action: MessageAction,
    /// The pairs of a sender and a receiver.
    pub links: Vec<Link>,
    /// The requests or responses, if not all.
    pub filter: Option<MessageFilter>,
    /// The port that accepted the connection, if not any.
    pub port: Option<u16>,
    /// The number of matching messages that pass first.
    pub skip: u64,
    /// The most messages that are affected.
    pub count: Option<u64>,
    /// The time for which messages are selected.
    pub duration: Duration,
}

/// Describes the rule without its links, as in "drop Vote responses".
impl fmt::Display for MessageRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.action {
            MessageAction::Drop => "drop ",
            MessageAction::Delay(_) => "delay ",
            MessageAction::Hold => "hold ",
            MessageAction::Duplicate => "fail, and later deliver, ",
        })?;
        if let Some(count) = self.count {
            write!(f, "{count} of the ")?;
        }
        match &self.filter {
            Some(filter) => filter.fmt(f)?,
            None => f.write_str("messages")?,
        }
        if let Some(port) = self.port {
            write!(f, " of port {port}")?;
        }
        match self.action {
            MessageAction::Delay(by) => write!(f, " by {by:?}"),
            MessageAction::Drop | MessageAction::Hold | MessageAction::Duplicate => Ok(()),
        }
    }
}
