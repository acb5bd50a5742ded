//! The interface through which a run executes the `commands` of a system file.

pub(crate) mod evidence;

use crate::clients::command_failure::CommandFailure;
use evidence::ExecutionEvidence;
use futures_util::future::BoxFuture;
use squall_history::{ClientId, OpId};
use squall_scenario::Params;
use std::time::Duration;

/// The host on which all commands of a run execute, so that they share their files.
pub trait CommandHost: Send + Sync {
    /// Returns a future that runs a command within a bounded time. It runs as a task of the host,
    /// and dropping it kills the command.
    fn run(&self, execution: Execution) -> BoxFuture<'static, Result<(), CommandFailure>>;

    /// Returns whether an exit of the command counts even if it met an outage.
    fn is_strict(&self, command: &str) -> bool;

    /// Returns whether the command has tried to reach a service, and never has.
    fn has_met_only_outages(&self, command: &str) -> bool;

    /// Returns whether the command has tried to connect or to send, or has evaluated an assertion.
    fn has_tested(&self, command: &str) -> bool;

    /// Returns whether the command has named a file that other commands can write.
    fn has_used_files(&self, command: &str) -> bool;

    /// Returns whether an execution of the command that passed has printed a line like this one.
    /// It is only called with the lines in [`CommandFailure::unexplained`].
    fn is_usual_output(&self, command: &str, line: &str) -> bool;

    /// Returns whether [`Self::take_evidence`] replaces the outage that a [`CommandFailure`] states.
    fn collects_evidence(&self) -> bool {
        false
    }

    /// Takes the evidence about an execution that has ended or been killed, if the host collects any.
    fn take_evidence(&self, _op: OpId) -> ExecutionEvidence {
        ExecutionEvidence::default()
    }
}

/// The arguments with which a [`CommandHost`] is created.
#[non_exhaustive]
pub struct CommandHostContext {
    /// The plan's values for the system's parameters.
    pub params: Params,
    /// Ends the active faults, and skips those that would start within the given time.
    pub stop_faults: Box<dyn Fn(Duration) + Send + Sync>,
}

/// One execution of a command.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Execution {
    /// The name of the command.
    pub command: String,
    /// The client that runs it.
    pub client: ClientId,
    /// Its operation in the history.
    pub op: OpId,
}
