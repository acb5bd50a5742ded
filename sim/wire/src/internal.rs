//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::calls::{CallDecoder, CallEffect};
pub use crate::exchanges::{Exchange, Exchanges, HttpMessage};
pub use crate::footprint::{Footprint, Store};
pub use crate::proxy::{Diversion, Fate, Forwarded, Proxy, Treatment};
pub use crate::replies::{Framing, Reply, Sent};
pub use crate::statement::CallResult;
pub use crate::traffic::{Traffic, Turn, TurnKind, connection_events};
