//! The effect of an operation on one key, in terms that are the same for every service.

/// One step of an operation on one key. `V` is the type of the values.
///
/// A step that changes the key has the outcome of its operation. A step that observes the key is
/// listed only if the operation succeeded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Access<V> {
    /// Sets a register, or deletes it.
    Write(Option<V>),
    /// Would have set a register, but the response shows that its condition did not hold.
    Rejected(Option<V>),
    /// Found this value in a register, or none.
    Read(Option<V>),
    /// Found anything but this in a register, as a failed comparison does.
    Differs(Option<V>),
    /// Adds a value to a set or a list.
    Add(V),
    /// Removes a value from a set.
    Remove(V),
    /// Found exactly these values in a set or a list.
    Members(Vec<V>),
    /// Found whether a set has a value.
    Contains(V, bool),
    /// Adds to a counter.
    Increment(i64),
    /// Found this count.
    Count(i64),
    /// Puts a value into a queue or a stack.
    Enqueue(V),
    /// Removes a value from a queue or a stack. It is `None` if there was none, or if the operation
    /// did not succeed.
    Dequeue(Option<V>),
    /// Takes a lock, for this owner if the lock has owners.
    Acquire(Option<V>),
    /// Frees a lock, for this owner if the lock has owners.
    Release(Option<V>),
    /// May change the key in a way that no other step describes, so nothing can be proved about it.
    Opaque,
}
