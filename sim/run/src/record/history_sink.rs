//! The trait through which clients write a history, in simulated or real time.

use squall_history::{ClientId, EntryKind, SimTime};

/// A destination for the history entries of clients.
pub trait HistorySink: Send + Sync {
    /// Returns the current time on the history's clock.
    fn now(&self) -> SimTime;

    /// Appends an entry at the current time.
    fn write(&self, what: EntryKind);

    /// Notes that the next operation of `client` is that of a `send` fault.
    fn note_order(&self, _client: ClientId) {}

    /// Returns how many times the client has written to a connection, if that is tracked.
    fn sends(&self, _client: ClientId) -> Option<u64> {
        None
    }
}
