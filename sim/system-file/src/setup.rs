//! The items of `setup`: commands, and waits for the SDKs' setup message.

use super::commands::{Step, TIMEOUT_MAX};
use serde_json::json;
use squall_scenario::{
    CommandPhase, CommandSpec, Decoder, Placement, Vocabulary,
    language::{Value, arguments, as_written, word_value},
    yaml::Node,
};
use std::time::Duration;

/// The only value of `wait`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SetupMessage;

word_value!(
    SetupMessage,
    "something to wait for",
    [("setup-message", SetupMessage)]
);

arguments! {
    /// A step that waits for the service.
    pub struct Wait, "a step that waits" {
        /// the message with which any program declares that its setup is complete
        wait: SetupMessage,
        /// the simulated time within which the message must arrive
        timeout: Duration = Duration::from_secs(120),
    }
    check |args, check| {
        if args.timeout.is_zero() || args.timeout > TIMEOUT_MAX {
            check.error("timeout", "`timeout` must be greater than 0 and at most 1h");
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum SetupItem {
    Run(Step),
    Wait(Wait),
}

impl SetupItem {
    pub fn step(&self) -> Option<&Step> {
        match self {
            SetupItem::Run(step) => Some(step),
            SetupItem::Wait(_) => None,
        }
    }
}

impl Value for SetupItem {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match node.get("wait") {
            Some(_) => Wait::read(decoder, node).map(SetupItem::Wait),
            None => Step::read(decoder, node).map(SetupItem::Run),
        }
    }

    fn write(&self) -> serde_yaml::Value {
        match self {
            SetupItem::Run(step) => step.write(),
            SetupItem::Wait(wait) => wait.write(),
        }
    }

    fn form() -> String {
        format!("{} or {}", Step::form(), Wait::form())
    }

    fn schema(vocabulary: &Vocabulary) -> serde_json::Value {
        json!({ "anyOf": [Step::schema(vocabulary), Wait::schema(vocabulary)] })
    }
}

/// Inserts the waits among `specs`, which starts with the other steps.
pub fn insert_waits(items: &[SetupItem], specs: &mut Vec<CommandSpec>) {
    for (index, item) in items.iter().enumerate() {
        if let SetupItem::Wait(wait) = item {
            let phase = CommandPhase::SetupMessage(wait.timeout);
            specs.insert(
                index,
                CommandSpec::new(phase, (index + 1).to_string(), Placement::One),
            );
        }
    }
}
