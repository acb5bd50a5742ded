//! Keeps the references and conclusions of a process. All seeds with one script share its references.

use serde::{Deserialize, Serialize};
use squall_history::{
    Entry,
    internal::{Comparison, ResendRecord, resent},
};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// The bytes of responses above which a process forgets its references.
const BYTES_MAX: usize = 64 << 20;

/// The conclusion about the run with a digest. A repeat of that run need not reach it again.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Concluded(String, Comparison);

impl Concluded {
    pub(crate) fn of(digest: &str, history: &[Entry]) -> Option<Concluded> {
        Some(Concluded(digest.to_string(), *resent(history)?.1?))
    }
}

#[derive(Default)]
struct Known {
    /// The references, by the hash of their plan and control.
    records: BTreeMap<Vec<u8>, Arc<ResendRecord>>,
    bytes: usize,
    concluded: Option<Concluded>,
}

/// The results that a process has. Runs are deterministic, so using them changes only the cost.
#[derive(Default)]
pub(crate) struct Memo(Mutex<Known>);

impl Memo {
    fn lock(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Stores the conclusion of another process for the next run.
    pub(crate) fn expect(&self, concluded: Option<Concluded>) {
        self.lock().concluded = concluded;
    }

    pub(super) fn take_conclusion(&self, digest: &str) -> Option<Comparison> {
        self.lock()
            .concluded
            .take_if(|it| it.0 == digest)
            .map(|it| it.1)
    }

    pub(super) fn find(&self, key: &[u8]) -> Option<Arc<ResendRecord>> {
        self.lock().records.get(key).cloned()
    }

    pub(super) fn store(&self, key: Vec<u8>, record: Arc<ResendRecord>) {
        let known = &mut *self.lock();
        known.bytes += record
            .after
            .iter()
            .flatten()
            .map(|it| it.body.len())
            .sum::<usize>();
        if known.bytes > BYTES_MAX {
            (known.records, known.bytes) = Default::default();
        }
        known.records.insert(key, record);
    }
}
