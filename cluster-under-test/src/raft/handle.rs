//! The handle through which services call Raft.

use super::{state_machine::StateMachine, types::Types};

/// The handle of one Raft group on this node.
pub type Raft<E> = openraft::Raft<Types<E>, StateMachine<E>>;
