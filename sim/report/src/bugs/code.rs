//! Points at the code behind a failure: the operation, the crash, the race or the step, with its callers.

use super::{Cause, CauseLine, CodePlace, Extent, Place};
use crate::{
    lost_operations::describe,
    narrative::seconds,
    node_log,
    schedule::schedule_lines,
    stacks::{is_idle, is_in_runtime, own_frames},
};
use squall_history::{
    Entry, EntryKind, FileCallRecord, Observation,
    stacks::{DumpReason, Stack, StackDump},
};
use squall_judge::Witness;
use std::time::Duration;

/// The time after a restart in which a step probably depends on what the node has recovered.
const RECOVERY: Duration = Duration::from_secs(1);

/// The most lost operations, threads and holds that are named.
const NAMED_MAX: usize = 2;

/// A function that returns the stack of the first selected call.
pub type Callers<'a> = &'a dyn Fn(&dyn Fn(&FileCallRecord) -> bool) -> Option<Stack>;

impl CodePlace {
    fn new(about: String, stack: Option<&Stack>) -> CodePlace {
        CodePlace {
            about,
            frames: stack.map_or(vec![], own_frames),
            is_blame: false,
        }
    }

    /// Describes the guilty step of `witness`, and then the damage that followed it. The list is empty
    /// if the witness blames no step.
    pub fn of_blame(witness: &Witness, history: &[Entry]) -> Vec<CodePlace> {
        let Some(blame) = &witness.blame else {
            return vec![];
        };
        let (node, at) = (blame.node, blame.step.t);
        let is_restart = |entry: &Entry| matches!(entry.what, EntryKind::Node { node: own, saw: Observation::Booted { incarnation: 2.., .. } } if own == node);
        let step = match &blame.step.what {
            _ if is_restart(&blame.step) => "recovers its state after a restart".to_string(),
            EntryKind::Node { saw, .. } => node_log::describe(saw),
            EntryKind::Notice(notice) => notice.to_string(),
            _ => return vec![],
        };
        let earlier = &history[..history.partition_point(|entry| entry.t <= at)];
        let mut recent = earlier
            .iter()
            .rev()
            .take_while(|entry| at <= entry.t + RECOVERY);
        let restart = recent
            .find(|entry| is_restart(entry))
            .filter(|entry| **entry != blame.step);
        let restart = restart.map_or(String::new(), |entry| {
            format!(", after its restart at {},", seconds(entry.t))
        });
        let guilt = format!(
            "{node} broke the rule at {}{restart} with this step: {step}",
            seconds(at)
        );
        let damage = witness.damage().map(|damage| {
            format!(
                "the damage followed at {}: {}",
                seconds(damage.at),
                damage.summary
            )
        });
        let places = [guilt].into_iter().chain(damage);
        places
            .map(|about| CodePlace {
                is_blame: true,
                ..CodePlace::new(about, None)
            })
            .collect()
    }

    /// Describes the crashed or stuck threads in `dumps`, and the last threads that were held. With a
    /// `function`, only the holds in it count.
    pub fn of_stacks(dumps: &[StackDump], function: Option<&str>) -> Vec<CodePlace> {
        let (mut held, others): (Vec<_>, Vec<_>) =
            dumps.iter().partition(|it| it.reason == DumpReason::Held);
        let threads = others.first().into_iter().flat_map(|dump| {
            let mut shown = Vec::from_iter(
                dump.stacks
                    .iter()
                    .filter(|it| it.is_suspect)
                    .take(NAMED_MAX),
            );
            if shown.is_empty() {
                let is_busy = |it: &&Stack| !is_idle(it) && !is_in_runtime(it);
                shown.extend(dump.stacks.iter().filter(is_busy).take(NAMED_MAX));
            }
            shown.into_iter().map(|stack| {
                let state = stack.threads.first().map_or("waits", |it| &it.state);
                CodePlace::new(format!("a thread of {} {state}", dump.host), Some(stack))
            })
        });
        let is_in = |dump: &StackDump, name| {
            dump.stacks
                .iter()
                .take(1)
                .flat_map(|it| &it.frames)
                .any(|it| it.function.as_deref() == Some(name))
        };
        if let Some(name) = function.filter(|name| held.iter().any(|it| is_in(it, name))) {
            held.retain(|it| is_in(it, name));
        }
        let holds = schedule_lines(&Vec::from_iter(held.into_iter().cloned()));
        let holds = holds[holds.len().saturating_sub(NAMED_MAX)..].iter();
        threads
            .chain(holds.map(|it| CodePlace::new(it.clone(), None)))
            .collect()
    }

    pub(crate) fn line(&self) -> CauseLine {
        CauseLine::list("where", &self.about, self.frames.clone())
    }
}

impl Cause {
    /// Returns the failed and the lost file operations, each with its caller if `callers` has that.
    pub fn file_places(&self, callers: Callers<'_>) -> Vec<CodePlace> {
        let failed = self.failed_calls.iter().map(|call| {
            let about = format!("{} at {}: the {call}", call.node, call.at);
            CodePlace::new(about, callers(&|it| it == call).as_ref())
        });
        let losses = self.shown_losses();
        let lost = losses.iter().enumerate().filter(|(index, it)| {
            losses[..*index]
                .iter()
                .all(|other| (&other.path, other.call) != (&it.path, it.call))
        });
        let lost = lost.take(NAMED_MAX).map(|(_, lost)| {
            CodePlace::new(describe(lost), callers(&|it| lost.is_made_by(it)).as_ref())
        });
        failed.chain(lost).collect()
    }

    /// Returns the lines that say where the bug is. `fallback` takes the place of a saved run's places.
    pub(crate) fn where_lines(&self, fallback: Vec<CodePlace>) -> Vec<CauseLine> {
        let code = if self.code.is_empty() {
            [self.file_places(&|_| None), fallback].concat()
        } else {
            self.code.clone()
        };
        let named = self.signature.place.iter().filter_map(|place| match place {
            Place::Test(_) | Place::LocalRead | Place::Race(_) => Some(place.headline()),
            Place::Failed(..) | Place::Lost(_) if code.is_empty() => Some(place.headline()),
            Place::Failed(..)
            | Place::Lost(_)
            | Place::Request(_)
            | Place::Sent(_)
            | Place::Damage
            | Place::Error
            | Place::Rule
            | Place::Needs(_)
            | Place::General
            | Place::Unknown => None,
        });
        // The headline of a repeat is its place.
        let named = named
            .filter(|_| self.extent != Extent::Repeat)
            .chain(self.message.clone())
            .map(|it| CauseLine::new("where", it));
        let calls = self
            .calls
            .split_first()
            .map(|(requests, calls)| CauseLine::list("calls", requests, calls.to_vec()));
        named
            .chain(code.iter().map(CodePlace::line))
            .chain(calls)
            .collect()
    }
}
