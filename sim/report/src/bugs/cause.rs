//! The cause of a violation, as far as experiments have shown it.

use super::{FileSite, Place, Severity};
use serde::{Deserialize, Serialize};
use squall_history::{FileCallRecord, LostOperation};
use std::collections::BTreeSet;

/// The place of a bug, and what it needs. Release 75e0ba9b had no places, and identified a bug by the rest.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Signature {
    /// The [needs](NeededFault::need) of the faults that trigger the bug. It is empty if the
    /// failure needs no fault.
    pub needs: BTreeSet<String>,
    /// The changes to files that cure the failure by surviving the power loss.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub files: BTreeSet<FileSite>,
    /// The place that identifies the bug. It is empty if the experiments ended before they found it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub place: BTreeSet<Place>,
}

impl Signature {
    /// Returns the signature that consists of `place` alone.
    pub fn at(place: impl IntoIterator<Item = Place>) -> Signature {
        Signature {
            place: place.into_iter().collect(),
            ..Signature::default()
        }
    }

    /// Adds the files and the need that the lost sites of the place imply.
    pub(crate) fn with_losses(mut self) -> Signature {
        if self.place.iter().any(|it| matches!(it, Place::Lost(_))) {
            self.files = self.lost_sites();
            self.needs.insert("power-loss".to_string());
        }
        self
    }

    /// Returns whether the headline adds anything to the name of the violation.
    pub fn is_informative(&self) -> bool {
        !(self.place.iter()).any(|it| {
            matches!(
                it,
                Place::Error | Place::Rule | Place::General | Place::Unknown
            )
        })
    }

    /// Returns the sites at which data must be lost.
    pub fn lost_sites(&self) -> BTreeSet<FileSite> {
        let placed = self.place.iter().filter_map(|it| match it {
            Place::Lost(site) => Some(site),
            _ => None,
        });
        placed.chain(&self.files).cloned().collect()
    }
}

/// One event in the program.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodePlace {
    /// The event.
    pub about: String,
    /// The calls that led to it, innermost first, if the program has symbols.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub frames: Vec<String>,
    /// True for a guilty step, and for its damage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_blame: bool,
}

/// The results of one experiment under several timings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trials {
    /// The number of runs that had the violation.
    pub failed: u32,
    /// The number of runs.
    pub runs: u32,
}

/// A fault without which the failure did not occur.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NeededFault {
    /// The fault's id in the plan.
    pub id: String,
    /// The weakest kind of fault that was enough in its place, such as `power-loss`, `kill`,
    /// `outage` or `failed-sync`.
    pub need: String,
    /// The fault's effects and targets, and the call at which it fired.
    pub text: String,
    /// The time at which it took effect, in nanoseconds.
    pub at_ns: u64,
    /// The runs without it, none of which failed.
    pub without: Trials,
    /// False if the failure is so rare that those runs may have passed by chance.
    pub is_certain: bool,
}

/// The extent to which a cause was tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Extent {
    /// All experiments were made.
    Complete,
    /// The budget ran out, or the sweep was interrupted.
    Partial,
    /// Experiments only confirmed that the run has the signature of an earlier one. The cause has no
    /// further details.
    Repeat,
}

/// The result of repeating a loss of data on the ext4 model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ext4Test {
    /// The runs on the ext4 model. If none failed, the failure needs strict POSIX.
    pub ext4: Trials,
    /// The corresponding runs on the system's own disks.
    pub own: Trials,
}

/// The cause of one violation. Everything in it was tested.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cause {
    /// The place and the needs. A repeat has only the needs that its place implies.
    #[serde(flatten)]
    pub signature: Signature,
    /// The extent of the experiments.
    pub extent: Extent,
    /// The needed faults, in the order in which they took effect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<NeededFault>,
    /// The ids of the faults without which the failure still occurred.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub harmless: Vec<String>,
    /// The ids of the faults that remain, because the budget ran out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub untested: Vec<String>,
    /// True if the plan has a power loss, but a kill in its place was enough.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub kill_is_enough: bool,
    /// True if the plan lists its holds, and each of them has been tested.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_shortest_schedule: bool,
    /// The nanoseconds by which one thread must be late, if the failure needs nothing else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub late_ns: Option<u64>,
    /// The description of the latest earlier kill with which the run passes. The call at which it
    /// fires opens the window of the bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier_kill: Option<String>,
    /// The lost operations at the signature's files, the one closest to the violation first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<LostOperation>,
    /// The calls that a needed disk fault made fail or cut short.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed_calls: Vec<FileCallRecord>,
    /// A statement on the messages whose delay or loss is enough, in place of a needed fault on links.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// A statement on the call at which a pair or a cut must be interrupted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interruption: Option<String>,
    /// A line that names the requests of that pair or cut, and then their calls.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub calls: Vec<String>,
    /// The events in the program that the run with only the needed faults shows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub code: Vec<CodePlace>,
    /// True if the plan has a graceful stop, but a kill in its place was enough.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub any_restart: bool,
    /// For a missed write, the worst that a rerun has, with later final reads and no later writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub severity: Option<Severity>,
    /// The manifestations of the run's other violations that no rerun has without this one. They are
    /// tested only for a known failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consequences: Option<BTreeSet<String>>,
    /// The hash of the plan that was reduced, by which a later command can continue from the result.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan_sha256: Option<String>,
    /// The test of the disk model, if the failure needs a loss of data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_model: Option<Ext4Test>,
    /// True if a run with only the needed faults is saved in [`Cause::dir`], below the failed run.
    /// The times in this cause are then those of that run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_saved: bool,
    /// True if the failed run was filed under another violation when this one was tested.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_secondary: bool,
    /// The number of runs that the experiments took.
    pub runs: u32,
    /// Their CPU-seconds.
    pub cpu_s: f64,
}

impl Cause {
    /// The directory, within a saved run, of the run that has only the needed faults.
    pub const DIR: &str = "cause";

    /// Returns the name of that directory, if this is the cause of the finding with this `label`.
    pub fn dir(&self, label: &str) -> String {
        let plain = label
            .chars()
            .map(|it| if it.is_ascii_alphanumeric() { it } else { '-' });
        if self.is_secondary {
            format!("{}-{}", Cause::DIR, String::from_iter(plain.take(200)))
        } else {
            Cause::DIR.to_string()
        }
    }

    /// Returns a cause without details.
    pub fn new(signature: Signature, extent: Extent) -> Cause {
        Cause {
            signature,
            extent,
            faults: vec![],
            harmless: vec![],
            interruption: None,
            calls: vec![],
            untested: vec![],
            kill_is_enough: false,
            has_shortest_schedule: false,
            late_ns: None,
            earlier_kill: None,
            lost: vec![],
            failed_calls: vec![],
            message: None,
            code: vec![],
            any_restart: false,
            severity: None,
            consequences: None,
            plan_sha256: None,
            disk_model: None,
            is_saved: false,
            is_secondary: false,
            runs: 0,
            cpu_s: 0.0,
        }
    }
}
