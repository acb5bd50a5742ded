//! gRPC clients for simulated and real clusters.
//!
//! A pack implements [`Stub`], which makes one attempt on one node. [`Retrying`] turns it into a
//! client that stays with a node while it responds, retries on the next node when that is safe, and
//! classifies each operation as ok, failed or unknown. The manual's `docs/library/outcomes.md`
//! lists the outcome of each status.

mod nodes;
mod retrying;
mod status;

pub use nodes::Nodes;
pub use retrying::{Retrying, Stub};
pub use status::{describe_status, request_with_timeout, status_to_failure};
