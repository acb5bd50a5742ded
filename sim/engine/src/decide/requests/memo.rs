//! Keeps the references and conclusions of a process. All seeds with one script share its references.

use serde::{Deserialize, Serialize};
use squall_history::{Comparison, Entry, Loss, LossStep, Notice, ResendRecord, resent};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// The bytes of responses above which a process forgets its references.
const BYTES_MAX: usize = 64 << 20;

/// The conclusions about the run with a digest. A repeat of that run need not reach them again.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Concluded {
    digest: String,
    comparison: Option<Box<Comparison>>,
    losses: Vec<ConcludedLoss>,
}

#[derive(Clone, Serialize, Deserialize)]
struct ConcludedLoss {
    loss: Loss,
    step: LossStep,
}

impl Concluded {
    pub(crate) fn of(digest: &str, history: &[Entry]) -> Option<Concluded> {
        let conclusion = |entry: &Entry| match entry.what.notice()?.clone() {
            Notice::Loss { loss, step } if step.is_conclusion() && step != LossStep::Undecided => {
                Some(ConcludedLoss { loss, step })
            }
            _ => None,
        };
        let concluded = Concluded {
            digest: digest.to_string(),
            comparison: resent(history).and_then(|(_, comparison)| comparison),
            losses: history.iter().filter_map(conclusion).collect(),
        };
        (concluded.comparison.is_some() || !concluded.losses.is_empty()).then_some(concluded)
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
        let mut known = self.lock();
        let concluded = known
            .concluded
            .as_mut()
            .filter(|concluded| concluded.digest == digest)?;
        concluded.comparison.take().map(|comparison| *comparison)
    }

    pub(crate) fn take_loss(&self, digest: &str, loss: &Loss) -> Option<LossStep> {
        let mut known = self.lock();
        let concluded = known
            .concluded
            .as_mut()
            .filter(|concluded| concluded.digest == digest)?;
        let index = concluded
            .losses
            .iter()
            .position(|other| other.loss == *loss)?;
        Some(concluded.losses.remove(index).step)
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
            .map(|answer| answer.body.len())
            .sum::<usize>();
        if known.bytes > BYTES_MAX {
            (known.records, known.bytes) = Default::default();
        }
        known.records.insert(key, record);
    }
}
