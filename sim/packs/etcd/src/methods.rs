//! The gRPC methods of the built-in cluster, for faults on messages.

use crate::transport::EtcdTransport;
use squall_run::Transport as _;
use squall_scenario::internal::KnownMethods;

pub(crate) static METHODS: KnownMethods = KnownMethods {
    all: || EtcdTransport.schema().map_or(Vec::new(), |it| it.methods()),
    drawn: &[
        &["Append"],
        &["Append"],
        &["Append", "Beat"],
        &["Append", "Beat"],
        &["Beat"],
        &["Vote"],
        &["Vote", "PreVote", "TransferLeader"],
        &["InstallSnapshot"],
        &["Ask"],
        &["any"],
    ],
    synonyms: &[
        ("AppendEntries", &["Append", "AppendOnce", "Beat"]),
        ("RequestVote", &["Vote"]),
        ("Heartbeat", &["Beat"]),
        ("TimeoutNow", &["TransferLeader"]),
    ],
};
