//! The result of a measurement.

/// A measured value, with notes for the user on what it lacks.
pub(super) struct Noted<T> {
    pub(super) value: T,
    pub(super) notes: Vec<String>,
}

impl<T> Noted<T> {
    /// Returns the `value` that was known when a probe was aborted for this `reason`.
    pub(super) fn aborted(value: T, reason: &str) -> Noted<T> {
        Noted {
            value,
            notes: vec![format!("the probe was aborted: {reason}")],
        }
    }
}
