//! A deliberately broken ticket service, and the smallest complete pack.
//!
//! The service issues consecutive ticket numbers. It has no consensus and no disk. A node acts as
//! the primary if it has received no recent ping from a node with a lower id. The primary responds
//! to the client without waiting for its backups. So a partition creates two primaries that issue
//! the same numbers, and a crash loses the tickets that were not yet replicated.
//!
//! Use it to see what a violation looks like, or copy it to start a pack for your own service.
//! [`PrimaryBackup`] implements [`Pack`] with these parts:
//!
//! | File | Contents |
//! | --- | --- |
//! | `ops.rs` | The operations ([`TicketOp`]) and their result ([`Ticket`]) |
//! | `workloads.rs` | The workloads that generate operations |
//! | `client.rs` | The client that sends operations over gRPC |
//! | `server.rs` | The service itself |
//! | `checker.rs` | The model against which histories are checked |
//!
//! [`PrimaryBackupKv`], in `kv.rs`, is a second pack that stores keys and values instead.

mod checker;
mod client;
mod kv;
mod ops;
mod server;
mod workloads;

mod pb {
    #![allow(dead_code, missing_docs, clippy::all)]
    include!("../proto/generated/squall.primary_backup.rs");
}

pub use kv::PrimaryBackupKv;
pub use ops::{Ticket, TicketOp};

use client::TicketClient;
use squall_client::Retrying;
use squall_history::{Codec, Op};
use squall_rpc::ChannelOptions;
use squall_run::{
    BoxFuture, Capabilities, Checker, Client, ClientContext, FinalReads, NodeContext, Pack,
};
use squall_scenario::workloads::WorkloadKind;

/// The pack for the ticket service, which scenarios select with `system: primary-backup`.
pub struct PrimaryBackup;

impl Pack for PrimaryBackup {
    fn name(&self) -> &'static str {
        "primary-backup"
    }

    fn about(&self) -> &'static str {
        "a deliberately broken ticket service, with asynchronous backups and no consensus"
    }

    fn gives(&self) -> Capabilities {
        Capabilities {
            retries: true,
            http2: true,
            ..Capabilities::NOTHING
        }
    }

    fn may_share_process(&self) -> bool {
        true
    }

    fn workloads(&self) -> &'static [WorkloadKind] {
        workloads::WORKLOADS
    }

    fn checkers(&self) -> &'static [Checker] {
        &[checker::TICKETS]
    }

    fn dialect(&self) -> Codec {
        ops::DIALECT
    }

    fn leftovers(&self) -> Box<dyn FinalReads> {
        Box::new(LastTicket)
    }

    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(server::run(node))
    }

    fn client(&self, client: ClientContext) -> Box<dyn Client> {
        Retrying::simulated(&client, &ChannelOptions::default(), TicketClient)
    }
}

/// The final read, which fetches the last ticket after faults stop and so reveals lost tickets.
struct LastTicket;

impl FinalReads for LastTicket {
    fn reads(&self) -> Vec<Op> {
        vec![Op::new(TicketOp::Last)]
    }

    fn write_probe(&self, _attempt: u64) -> Option<Op> {
        Some(Op::new(TicketOp::Take))
    }
}
