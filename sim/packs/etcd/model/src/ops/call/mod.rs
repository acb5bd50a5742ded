//! Requests that can set every field of etcd's services other than KV, and their complete
//! responses.

mod admin;
mod header;
mod private;
mod reply;
mod watch;

pub use admin::{AdminRequest, Member, NodeStatus};
pub use header::Header;
pub use private::{
    Family, LeaderKey, PRIVATE_PREFIX, PrivateCall, PrivateRequest, SessionMark, StoredKey,
    queue_key,
};
pub use reply::{Body, Rejection, Reply};
pub use watch::{
    Envelope, WatchCreate, WatchMessage, WatchProgress, WatchRequest, WatchStep, WatchStream,
};

pub use super::op::call::Call;

use std::fmt;

/// The failure code for a read that its client cancelled on purpose.
pub const ABANDONED: &str = "abandoned";

/// Formats `items`, separated by commas.
fn list<T: fmt::Display>(items: impl IntoIterator<Item = T>) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    items.join(", ")
}
