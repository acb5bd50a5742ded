//! Requests to an etcd-style service ([`Op`]), its responses ([`Output`]) and its stream messages
//! ([`StreamEvent`]).

pub mod call;
mod display;
mod expansion;
pub mod kv;
mod lease;
mod member;
mod op;
mod output;
pub mod padding;
mod shard;
mod stream_event;
mod view;
mod wait_queue;

pub(crate) use lease::MAX_MINIMUM_TTL;
pub use lease::{LeaseId, LeaseOp, LeaseOutput};
pub use member::{MemberId, MemberInfo, MemberOp, MemberOutput};
pub use op::{Change, ChangeKind, Changes, Compare, Op, Put, Read, TxnStep};
pub use output::{KeyValue, KeyVersion, Output};
pub(crate) use shard::spans_shards;
pub use shard::{initial_group, only_shard, shard_of};
pub use stream_event::{PrevKeyValue, StreamEvent, WatchEvent};
pub use view::{ReturnedKeys, View};
pub use wait_queue::{LeaderInfo, Ticket, WaitQueueKind, WaitQueueOp, WaitQueueOutput, work_key};

pub use squall_history::{
    AvailableUntil, BootData, ClientId, DiskHealth, Failure, LogEntryMeta, NodeId, Observation,
    OpId, Role, SeededStream, SimTime, abbreviate, format_duration, stream,
};

/// A history entry with this service's request and response types.
pub type Entry = squall_history::Entry<Op, Output, StreamEvent>;
/// The content of an [`Entry`], without its timestamp.
pub type EntryKind = squall_history::EntryKind<Op, Output, StreamEvent>;
/// An operation with its invocation and its outcome.
pub type CompletedOp = squall_history::CompletedOp<Op, Output>;
/// The outcome of a [`CompletedOp`].
pub type OpEnd = squall_history::OpEnd<Output>;
/// A response, with the store revision that it reports.
pub type Answer = squall_history::OpResponse<Output>;
/// An operation's outcome, as its client reports it.
pub type Outcome = squall_history::Outcome<Output>;

/// The failure code for a read of a revision that has been compacted.
pub const COMPACTED: &str = "compacted";
/// The failure code for a lease that does not exist.
pub const LEASE_NOT_FOUND: &str = "lease-not-found";
/// The failure code for a session that was closed or never existed.
pub const SESSION_NOT_FOUND: &str = "session-not-found";

/// Converts typed entries to the type-erased history that the other crates use.
pub fn untyped(history: &[Entry]) -> squall_history::History {
    history.iter().cloned().map(Entry::untyped).collect()
}
