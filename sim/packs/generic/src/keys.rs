//! The keys that a workload currently uses.

use crate::request::Request;
use squall_scenario::values::Number;
use std::sync::{Arc, Mutex, MutexGuard};

/// The number of successful operations after which a key is retired.
pub(crate) type RotateAfter = Option<Number<1, 1_000_000>>;

/// Returns the number of a key that shows whether a workload needs more than one.
pub(crate) fn sample_key(keys: u64, rotate_after: RotateAfter) -> u64 {
    keys + u64::from(rotate_after.is_some())
}

/// Returns the key to which only `value` is ever written.
pub(crate) fn write_once_key(value: &str) -> String {
    format!("once{}", value.trim_end_matches('x'))
}

/// A fixed number of slots, each with one key at a time. All clients of a workload share them, so
/// that one which was cut off for a while still contends with the others.
#[derive(Clone)]
pub(crate) struct ActiveKeys {
    pub(crate) slots: u64,
    rotate_after: RotateAfter,
    /// The number of keys that each slot skips, if keys rotate.
    skipped: u64,
    /// The number of successful operations in each slot. It is empty unless keys rotate.
    successes: Arc<Mutex<Vec<u64>>>,
}

impl ActiveKeys {
    pub(crate) fn new(slots: u64, rotate_after: RotateAfter) -> ActiveKeys {
        let successes = vec![0; rotate_after.map_or(0, |_| slots as usize)];
        ActiveKeys {
            slots,
            rotate_after,
            skipped: 0,
            successes: Arc::new(Mutex::new(successes)),
        }
    }

    /// If keys rotate, skips those that other workloads start with.
    pub(crate) fn set_apart(&mut self) {
        self.skipped = 100;
    }

    fn successes(&self) -> MutexGuard<'_, Vec<u64>> {
        self.successes.lock().expect("this mutex is never poisoned")
    }

    /// Returns the number of the key in `slot`. Both count from 1.
    pub(crate) fn current(&self, slot: u64) -> u64 {
        let retired = self.rotate_after.map_or(0, |limit| {
            self.skipped + self.successes()[slot as usize - 1] / limit.0
        });
        slot + retired * self.slots
    }

    /// Counts a successful request. Others do not count, so an outage retires no key.
    pub(crate) fn count(&self, request: &Request) {
        if self.rotate_after.is_none() {
            return;
        }
        for (_, key, _) in request.accesses() {
            let digits = key.trim_start_matches(request.spec().key_prefix);
            let number: u64 = digits
                .parse()
                .expect("a generated key ends with its number");
            let index = (number - 1) % self.slots;
            if self.current(index + 1) == number {
                self.successes()[index as usize] += 1;
            }
        }
    }
}
