//! A value that can be replaced while references to it exist.

use std::sync::OnceLock;

/// The successive values. A run has one for each checkpoint that it descends from.
pub(crate) struct Versions<T>(OnceLock<Box<(T, Versions<T>)>>);

impl<T> Default for Versions<T> {
    fn default() -> Self {
        Versions(OnceLock::new())
    }
}

impl<T> Versions<T> {
    /// Returns the latest value.
    pub(crate) fn get(&self) -> Option<&T> {
        let (value, later) = &**self.0.get()?;
        Some(later.get().unwrap_or(value))
    }

    pub(crate) fn set(&self, value: T) {
        match self.0.get() {
            Some(first) => first.1.set(value),
            None => _ = self.0.set(Box::new((value, Versions::default()))),
        }
    }
}
