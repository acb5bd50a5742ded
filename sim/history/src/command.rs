//! Executions of a system file's `commands`, which can be among the operations of any service.

use crate::{Op, OpRequest};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt, sync::Mutex};

/// The times at which a command runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Schedule {
    /// Once, before time 0.
    Before,
    /// Like `Before`, but a run has only one such command.
    First,
    /// Repeatedly and concurrently, during the faults.
    During,
    /// Repeatedly, while no other driver runs.
    Serial,
    /// Once, as the only driver of its run.
    Singleton,
    /// Repeatedly, alongside any driver.
    Anytime,
    /// Once, after the recovery.
    After,
    /// Last. The commands that still run when the faults end are killed.
    Eventually,
    /// Last, unless a command was killed.
    Finally,
}

impl Schedule {
    /// Returns whether such commands run before time 0.
    pub fn is_initial(self) -> bool {
        matches!(self, Schedule::Before | Schedule::First)
    }

    /// Returns whether such commands run after the recovery.
    pub fn is_final(self) -> bool {
        matches!(
            self,
            Schedule::After | Schedule::Eventually | Schedule::Finally
        )
    }

    /// Returns whether such commands run during the faults.
    pub fn is_load(self) -> bool {
        !self.is_initial() && !self.is_final()
    }
}

/// The operation that runs a command once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct CommandOp {
    /// The command's key in the system file, or `TEMPLATE/FILE`.
    #[serde(rename = "squall_command")]
    pub name: String,
    /// The times at which it runs.
    pub phase: Schedule,
}

impl CommandOp {
    /// The code of an execution that still met an outage after the recovery deadline.
    pub const NOT_SERVED: &str = "command-not-served";

    /// Describes an execution of a command.
    pub fn new(name: impl Into<String>, phase: Schedule) -> CommandOp {
        CommandOp {
            name: name.into(),
            phase,
        }
    }

    /// Returns the test template to which the command belongs, if any.
    pub fn template(&self) -> Option<&str> {
        Some(self.name.split_once('/')?.0)
    }
}

impl fmt::Display for CommandOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "run {}", self.name)
    }
}

impl OpRequest for CommandOp {
    /// Each command is its own kind of operation. Each distinct name is leaked once.
    fn verb(&self) -> &'static str {
        static VERBS: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
        let (text, mut verbs) = (
            self.to_string(),
            VERBS.lock().expect("this mutex is never poisoned"),
        );
        let verb = verbs.get(&*text).copied().unwrap_or_else(|| text.leak());
        verbs.insert(verb);
        verb
    }

    fn may_write(&self) -> bool {
        self.phase.is_load()
    }

    /// A command may only read, so its success does not show that the service can store data.
    fn changes_stored_state(&self) -> bool {
        false
    }
}

impl Op {
    /// Returns whether this is a [`CommandOp`].
    pub fn is_command(&self) -> bool {
        self.get::<CommandOp>().is_some()
    }
}

/// The result of a command that succeeded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CommandExit {
    #[serde(rename = "squall_command_exit")]
    code: u8,
}

impl fmt::Display for CommandExit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "exit code {}", self.code)
    }
}
