//! openraft's type configuration. It is written by hand, because openraft's macro cannot be generic
//! over the `Env`.

use super::{joint::JointStep, runtime::RaftRuntime};
use crate::member::PeerUrls;
use crate::mvcc::Applied;
use bytes::Bytes;
use openraft::{EntryPayload, OptionalSend};
use squall_env::Env;
use std::{fmt, marker::PhantomData};

/// Defines a marker type that implements the traits that openraft requires, with no bounds on `E`.
macro_rules! marker {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        pub struct $name<E>(PhantomData<fn() -> E>);

        impl<E> fmt::Debug for $name<E> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(stringify!($name))
            }
        }
        impl<E> Clone for $name<E> {
            fn clone(&self) -> Self {
                *self
            }
        }
        impl<E> Copy for $name<E> {}
        impl<E> Default for $name<E> {
            fn default() -> Self {
                $name(PhantomData)
            }
        }
        impl<E> PartialEq for $name<E> {
            fn eq(&self, _: &Self) -> bool {
                true
            }
        }
        impl<E> Eq for $name<E> {}
        impl<E> PartialOrd for $name<E> {
            fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
                Some(self.cmp(other))
            }
        }
        impl<E> Ord for $name<E> {
            fn cmp(&self, _: &Self) -> std::cmp::Ordering {
                std::cmp::Ordering::Equal
            }
        }
    };
}

marker!(
    /// The type configuration for openraft.
    Types
);

/// A replicated command: an encoded `squall.internal.Command`. It is encoded once by the proposer,
/// and the log and the network carry the same bytes.
#[derive(Clone, PartialEq, Eq)]
pub struct Command(pub Bytes);

impl Command {
    /// Copies a received command into its own allocation. The store's values are slices of the
    /// command, and would otherwise keep the whole receive buffer alive.
    pub(crate) fn received(bytes: &[u8]) -> Command {
        Command(Bytes::copy_from_slice(bytes))
    }

    /// Returns whether the command is a compaction, by inspecting its first field tag.
    pub(super) fn is_compaction(&self) -> bool {
        // Field 4, length-delimited.
        self.0.first() == Some(&(4 << 3 | 2))
    }
}

impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// The result of applying an entry. It is `None` for blank and membership entries.
#[derive(Debug)]
pub struct CommandReply(pub Option<Applied>);

// Allow one leader per term, as in the Raft paper. The default, `leader_id_adv`, allows several.
type LeaderId = openraft::vote::leader_id_std::LeaderId<u64, u64>;
type CommittedLeaderId = openraft::vote::leader_id_std::CommittedLeaderId<u64>;

impl<E: Env> openraft::RaftTypeConfig for Types<E> {
    type D = Command;
    type R = CommandReply;
    type NodeId = u64;
    type Node = PeerUrls;
    type Term = u64;
    type LeaderId = LeaderId;
    type Vote = openraft::impls::Vote<LeaderId>;
    type Membership = openraft::impls::Membership<u64, PeerUrls>;
    type MembershipEdit = JointStep;
    type Payload = EntryPayload<Command, Self::Membership>;
    type Entry = openraft::Entry<CommittedLeaderId, Self::Payload>;
    type AsyncRuntime = RaftRuntime<E>;
    type Responder<T>
        = openraft::impls::ProgressResponder<Self, T>
    where
        T: OptionalSend + 'static;
    type Batch<T>
        = openraft::impls::InlineBatch<T>
    where
        T: OptionalSend + 'static;
    type ErrorSource = openraft::impls::BoxedErrorSource;
}
