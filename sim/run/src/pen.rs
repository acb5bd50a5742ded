//! Where what is seen is written down, in simulated time or in real time.

use squall_history::{ClientId, EntryKind, SimTime};

/// Where what clients see is written.
pub trait Pen: Send + Sync {
    /// What time it is, by the history.
    fn now(&self) -> SimTime;

    /// Writes a line, now.
    fn write(&self, what: EntryKind);

    /// How many times the client has written to a connection, if that is tracked.
    fn sends(&self, _client: ClientId) -> Option<u64> {
        None
    }
}
