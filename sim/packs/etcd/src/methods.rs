//! The gRPC methods of the built-in cluster, for faults on messages.

use crate::transport::EtcdTransport;
use squall_run::Transport as _;
use squall_scenario::KnownMethods;
use std::sync::LazyLock;

static ALL: LazyLock<Vec<String>> =
    LazyLock::new(|| EtcdTransport.schema().map_or(Vec::new(), |it| it.methods()));

pub(crate) static METHODS: KnownMethods = KnownMethods {
    all: || ALL.clone(),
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
