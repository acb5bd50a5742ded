//! The cluster under test: an etcd-style key-value service, replicated by openraft, over real gRPC.
//!
//! ```text
//!   client ──gRPC KV──► service ──propose──► openraft ──► WAL (fsync) ──► peers over gRPC
//!                          │                    │
//!                          └──read index──►  state machine: MVCC store, snapshots
//! ```
//!
//! Start a member with [`Node::start`] and a [`NodeConfig`], and administer it through [`Admin`].
//! [`Bug`] and [`Failpoint`] list the faults that a simulation can inject into it.
//!
//! Everything is generic over an [`Env`](squall_env::Env): `squall-node` runs it on real sockets
//! and files, and the simulator on simulated ones. A node reports its state changes to an
//! [`Observer`]. The real server uses [`NoObserver`].
//!
//! To stay deterministic, this crate must not use madsim, iterate over a `HashMap`, or read any
//! clock but the `Env`'s.

mod backup;
mod batch_size;
mod bug;
mod failpoint;
mod identity;
mod limit;
mod member;
mod multiplexer;
pub mod mvcc;
mod node;
mod observe;
mod raft;
mod refusals;
mod service;
mod slot;
mod wal;

pub use bug::Bug;
pub use failpoint::Failpoint;
pub use identity::{IdentityError, read as read_identity};
pub use limit::Limit;
pub use member::url_addr;
pub use node::{Admin, Node, NodeConfig, StartError};
pub use observe::{
    EffectiveMembership, EntryId, LogMark, NoObserver, Observer, RaftRole, SentMessage,
};
pub use refusals::{REFUSALS, WATCH_MOVED};
pub use service::{epoch_header, epoch_of, session_header};
pub use slot::{Slot, slot_of};
pub use wal::LOG_DIR;

/// The encoded `FileDescriptorSet` for the services and messages in [`pb`].
pub const DESCRIPTORS: &[u8] = include_bytes!("../proto/generated/descriptors.bin");

/// Protobuf types, generated from `proto/` by `cargo xtask protogen`.
pub mod pb {
    #![allow(missing_docs, clippy::all)]
    /// etcd's key-value pairs.
    pub mod mvccpb {
        include!("../proto/generated/mvccpb.rs");
    }
    /// etcd's services.
    pub mod etcdserverpb {
        include!("../proto/generated/etcdserverpb.rs");
    }
    /// etcd's election service.
    pub mod v3electionpb {
        include!("../proto/generated/v3electionpb.rs");
    }
    /// etcd's lock service.
    pub mod v3lockpb {
        include!("../proto/generated/v3lockpb.rs");
    }
    /// gRPC's health protocol.
    pub mod grpc {
        /// The `grpc.health` package.
        pub mod health {
            /// Version 1 of gRPC's health protocol.
            pub mod v1 {
                include!("../proto/generated/grpc.health.v1.rs");
            }
        }
    }
    /// A minimal greeting service.
    pub mod myservice {
        include!("../proto/generated/myservice.rs");
    }
    /// Squall's own protocols.
    pub mod squall {
        /// Raft RPCs between nodes.
        pub mod raft {
            include!("../proto/generated/squall.raft.rs");
        }
        /// Log commands and on-disk formats.
        pub mod internal {
            include!("../proto/generated/squall.internal.rs");
        }
        /// The RPCs between members that are not part of Raft, such as forwarded client requests.
        pub mod peer {
            include!("../proto/generated/squall.peer.rs");
        }
        /// Client sessions, which make retried requests take effect only once.
        pub mod session {
            include!("../proto/generated/squall.session.rs");
        }
        /// Inspection of Raft state and management of shards.
        pub mod admin {
            include!("../proto/generated/squall.admin.rs");
        }
    }
    pub use mvccpb::KeyValue;
    pub use squall::{admin, internal, peer, raft, session};
}
