//! The timing and placement of the commands of a system file. Only its pack knows their programs.

use squall_history::NodeId;
use std::{fmt, time::Duration};

/// The nodes on which a command runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Placement {
    /// Any one node.
    One,
    /// Every node.
    All,
    /// The current leader.
    Leader,
    /// This node.
    Node(NodeId),
    /// Every node of the role at this position in the system file.
    Role(usize),
    /// The node that the command adds or removes.
    Member,
}

/// The state that a setup step waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Precondition {
    /// All initial nodes are ready.
    AllReady,
    /// The step's own node is ready.
    Ready,
    /// The program of the step's own node has started.
    Started,
}

/// The moment at which a command adds a new node to the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum JoinMoment {
    /// The node is ready.
    Ready,
    /// Its program has started.
    Started,
    /// It starts only after the command has succeeded.
    BeforeStart,
}

/// The part of a run to which a command belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CommandPhase {
    /// A step of `setup`.
    Setup(Precondition),
    /// One of the `actions`, which faults start.
    Action,
    /// One of the `checks`, which follow the recovery.
    Check,
    /// A step of `setup` that waits up to this time for the setup message of an SDK.
    SetupMessage(Duration),
    /// The command of `membership` that adds a node.
    AddMember(JoinMoment),
    /// The command of `membership` that removes a node.
    RemoveMember,
}

impl CommandPhase {
    /// Returns whether this is a command of `membership`.
    pub fn changes_members(self) -> bool {
        matches!(
            self,
            CommandPhase::AddMember(_) | CommandPhase::RemoveMember
        )
    }
}

/// One command of a system file. It displays as a phrase such as `setup step 2`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CommandSpec {
    /// The part of a run to which it belongs.
    pub phase: CommandPhase,
    /// Its key, or the number of a setup step.
    pub name: String,
    /// The nodes on which it runs.
    pub on: Placement,
    /// The node that this execution of a `membership` command adds or removes.
    pub member: Option<NodeId>,
}

impl CommandSpec {
    /// Describes a command.
    pub fn new(phase: CommandPhase, name: String, on: Placement) -> CommandSpec {
        CommandSpec {
            phase,
            name,
            on,
            member: None,
        }
    }
}

impl fmt::Display for CommandSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.phase {
            CommandPhase::Setup(_) | CommandPhase::SetupMessage(_) => {
                write!(f, "setup step {}", self.name)
            }
            CommandPhase::Action => write!(f, "action `{}`", self.name),
            CommandPhase::Check => write!(f, "check `{}`", self.name),
            CommandPhase::AddMember(_) | CommandPhase::RemoveMember => {
                write!(f, "command `membership.{}`", self.name)
            }
        }
    }
}
