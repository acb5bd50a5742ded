//! Lasting copies of the values that triggers and targets refer to.

use std::{any::Any, sync::Mutex};

/// Returns a lasting copy of `value`. Each is leaked once, because a trigger is `Copy`.
pub(crate) fn interned<T: PartialEq + Send + Sync + 'static>(value: T) -> &'static T {
    static ALL: Mutex<Vec<&'static (dyn Any + Send + Sync)>> = Mutex::new(Vec::new());
    let mut all = ALL.lock().expect("this mutex is never poisoned");
    let known = (all.iter().copied())
        .find_map(|interned| interned.downcast_ref().filter(|known| **known == value));
    known.unwrap_or_else(|| {
        let leaked: &'static T = Box::leak(Box::new(value));
        all.push(leaked);
        leaked
    })
}
