//! Selects and describes the file operations that power losses undid before a violation.

use crate::{
    bugs::FileSite,
    plain::{escape_line, one_line},
};
use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_history::{Entry, FileChange, LossCause, LostOperation, OpEnd, SimTime, View};
use squall_judge::Witness;
use std::{cmp::Reverse, collections::BTreeMap};

/// The most entries that a report lists.
const LISTED_MAX: usize = 8;

/// The remark on a list of facts that may be unrelated to a violation.
pub(crate) const NOT_TESTED: &str = "not tested; `squall explain` shows which matter";

/// The most characters shown of a path.
const PATH_MAX: usize = 100;

/// The lost operations that precede a violation, in the order in which they were made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LostOperations {
    pub(crate) listed: Vec<LostOperation>,
    /// The number of further operations.
    pub(crate) omitted: u64,
    /// True if experiments have shown that the violation needs the loss of these operations.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) tested: bool,
    /// True if a journal was aborted before the violation. That loses operations without a power loss.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) after_abort: bool,
}

impl LostOperations {
    /// Selects from `all` operations that the run lost. Returns `None` if none can have led to the
    /// violation.
    pub(crate) fn before(
        all: &[LostOperation],
        history: &[Entry],
        witness: &Witness,
    ) -> Option<LostOperations> {
        let view = (!all.is_empty()).then(|| View::new(history))?;
        let ops = view.ops().iter().filter(|op| witness.ops.contains(&op.id));
        let ends = ops.filter_map(|op| match op.end {
            OpEnd::Ok(end, _) => Some(end),
            OpEnd::Fail(_) | OpEnd::Open => None,
        });
        // A response may prove to be wrong only after a power loss that follows it.
        let end = ends.fold(witness.at, SimTime::max);
        let can_matter = |it: &&LostOperation| it.at <= witness.at && it.power_loss <= end;
        let mut latest = Vec::from_iter(all.iter().filter(can_matter));
        latest.dyn_sort_by_key(|it| Reverse((it.power_loss, it.at)));
        LostOperations::select(latest, false)
    }

    /// Lists the first of `all`, but one for each site before a second one for any, so that a busy
    /// file does not hide the others.
    pub(crate) fn select<'l>(
        all: impl IntoIterator<Item = &'l LostOperation>,
        tested: bool,
    ) -> Option<LostOperations> {
        let mut seen = BTreeMap::<_, usize>::new();
        let number = |lost: &'l LostOperation| {
            let earlier = seen.entry(FileSite::of(lost)).or_default();
            *earlier += 1;
            (*earlier, lost)
        };
        let mut all = Vec::from_iter(all.into_iter().map(number));
        all.dyn_sort_by_key(|(number, _)| *number);
        let mut listed = Vec::from_iter(all.iter().take(LISTED_MAX).map(|it| it.1.clone()));
        listed.dyn_sort_by_key(|it| (it.at, it.power_loss));
        (!listed.is_empty()).then(|| LostOperations {
            listed,
            omitted: all.iter().skip(LISTED_MAX).map(|it| it.1.count).sum(),
            tested,
            after_abort: false,
        })
    }

    /// Returns the words that follow "undone by".
    pub(crate) fn origin(&self) -> &'static str {
        if self.after_abort {
            "the aborted journal or a power loss"
        } else {
            "a power loss"
        }
    }

    /// Returns the words that follow the heading, which say whether the operations matter.
    pub(crate) fn standing(&self) -> &'static str {
        if self.tested {
            "the failure does not occur if they survive"
        } else {
            NOT_TESTED
        }
    }

    /// Names the operations in one line, without their times and ranges.
    pub(crate) fn names(&self) -> String {
        let mut names = Vec::new();
        for name in self.listed.iter().map(name) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names.extend((self.omitted > 0).then(|| format!("and {} more", self.omitted)));
        names.join(", ")
    }

    /// Returns the section of a text report.
    pub(crate) fn to_text(&self) -> String {
        let (origin, standing) = (self.origin(), self.standing());
        let mut text = format!("File operations undone by {origin} ({standing}):\n");
        for lost in &self.listed {
            text += &format!("  {}\n", describe(lost));
        }
        if self.omitted > 0 {
            text += &format!("  and {} more\n", self.omitted);
        }
        text
    }
}

/// Describes an operation and its fate in one line.
pub(crate) fn describe(lost: &LostOperation) -> String {
    format!(
        "{} at {}: {}: {}",
        lost.node,
        lost.at,
        action(lost),
        fate(lost)
    )
}

fn shown(path: &str) -> String {
    one_line(&escape_line(path), PATH_MAX)
}

fn name(lost: &LostOperation) -> String {
    let mut text = format!("{} {}", lost.call.name(), shown(&lost.path));
    match lost.renamed_to.as_deref().map(shown) {
        Some(to) if lost.call == FileChange::Rename => text += &format!(" to {to}"),
        Some(to) => text += &format!(" (then renamed to {to})"),
        None => {}
    }
    text
}

/// Describes what the program did.
pub(crate) fn action(lost: &LostOperation) -> String {
    let mut text = name(lost);
    text.extend(lost.offset.map(|offset| format!(", offset {offset}")));
    text.extend(lost.length.map(|length| format!(", length {length}")));
    if lost.count > 1 {
        text += &format!(" ({} operations until {})", lost.count, lost.last);
    }
    text
}

/// Describes what the power loss did, and why it could.
pub(crate) fn fate(lost: &LostOperation) -> String {
    let reason = match (lost.cause, lost.sync) {
        (LossCause::SyncFailed, Some(at)) => format!("dropped by the failed sync at {at}"),
        (LossCause::SyncIncomplete, Some(at)) => format!("the sync at {at} had not completed"),
        (_, Some(at)) if at > lost.at => format!("outside the range of the sync at {at}"),
        (_, Some(at)) => format!("file not synced since {at}"),
        (_, None) if lost.length.is_some() => "file never synced".to_string(),
        (_, None) => {
            let path = lost.renamed_to.as_ref().unwrap_or(&lost.path);
            match path.trim_end_matches('/').rsplit_once('/') {
                Some((dir, _)) => format!("directory {} not synced", shown(dir)),
                None => "data directory not synced".to_string(),
            }
        }
    };
    let result = if lost.torn { "torn" } else { "lost" };
    format!("{result} at {}, {reason}", lost.power_loss)
}
