//! Captures the values of a system file's `invariants` from a node's output and status responses.

use crate::{
    file::{NodeInvariant, StatusRequest},
    nodes::{incidents::Monitor, progress::Progress},
    output::shorten,
};
use regex_lite::{Captures, Match};
use squall_input::secrets::Secrets;
use squall_run::{CapturedGroup, CapturedValues, LOG_GROUPS, Reporter};
use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering::Relaxed},
};

/// The invariants of one boot of a node.
pub(crate) struct InvariantReader {
    invariants: Vec<NodeInvariant>,
    reporter: Reporter,
    pub(crate) secrets: Arc<Secrets>,
    monitor: Arc<Monitor>,
}

impl InvariantReader {
    /// Declares `invariants`, so that the run lists them even if they never get a value.
    pub(crate) fn new(invariants: Vec<NodeInvariant>, progress: &Progress) -> Arc<InvariantReader> {
        for invariant in &invariants {
            let reason = match invariant.request {
                None => "no line of output matched its pattern. Check the pattern",
                Some(_) => "no status request was completed. Check `ready` and `every`",
            };
            (progress.reporter).declare_invariant(&invariant.name, reason.to_string());
        }
        Arc::new(InvariantReader {
            invariants,
            reporter: progress.reporter.clone(),
            secrets: progress.secrets.clone(),
            monitor: progress.monitor.clone(),
        })
    }

    /// Returns the number of the node's processes that have failed or were stopped during this boot.
    pub(crate) fn abrupt_ends(&self) -> u32 {
        self.monitor.abrupt_ends.load(Relaxed)
    }

    /// Returns the distinct status requests.
    pub(crate) fn requests(&self) -> Vec<StatusRequest> {
        let mut all = Vec::new();
        for request in self.invariants.iter().flat_map(|it| &it.request) {
            all.extend((!all.contains(request)).then(|| request.clone()));
        }
        all
    }

    fn of(&self, request: Option<&StatusRequest>) -> impl Iterator<Item = &NodeInvariant> {
        let all = self.invariants.iter();
        all.filter(move |it| it.request.as_ref() == request)
    }

    pub(crate) fn on_line(&self, line: &str) {
        // A fragment may start or end in the middle of a number.
        if self.invariants.is_empty() || self.monitor.has_fragment.swap(false, Relaxed) {
            return;
        }
        for invariant in self.of(None) {
            self.report(invariant, line, None);
        }
    }

    /// Reports each match in the response to `request`, which messages call `label`. That must
    /// have no secrets.
    pub(crate) fn on_response(&self, request: &StatusRequest, label: &str, response: Response) {
        for invariant in self.of(Some(request)) {
            self.report(invariant, &response.body, Some(label));
            let last = shorten(&response.outcome);
            let reason = format!("no response to {label} matched its pattern (the last: {last})");
            self.reporter.declare_invariant(&invariant.name, reason);
        }
    }

    /// Reports each match in `text`. A violation quotes `text`, or only the match if there is a `label`.
    fn report(&self, invariant: &NodeInvariant, text: &str, label: Option<&str>) {
        let all = matches(invariant, text);
        if all.is_empty() {
            return;
        }
        // A group may be a part of a secret, which only the whole text reveals. The original is
        // searched and compared, since a secret such as `1234` can also occur in a number.
        let masked = self.secrets.masked(text.as_bytes());
        let show = |part: Match<'_>| String::from_utf8_lossy(&masked[part.range()]);
        let line = shorten(&self.secrets.hide(text));
        let has_lost_process = self.monitor.disruption().has_lost_process;
        for found in all {
            let group = |name| {
                let part = found.name(name)?;
                Some(CapturedGroup {
                    name,
                    text: part.as_str(),
                    shown: show(part),
                })
            };
            let [value, per] = [&invariant.value, &invariant.per].map(|names| {
                let groups = names.iter().map(|name| group(name.as_str()));
                Vec::from_iter(groups.map(|it| it.expect("a match has all groups")))
            });
            let log = Vec::from_iter(LOG_GROUPS.into_iter().filter_map(group));
            let excerpt = label.zip(found.get(0));
            let excerpt = excerpt.map(|(label, part)| shorten(&format!("{label}: {}", show(part))));
            self.reporter.report_values(CapturedValues {
                invariant: &invariant.name,
                rule: invariant.rule,
                value: &value,
                per: &per,
                log: &log,
                has_lost_process,
                line: excerpt.as_ref().unwrap_or(&line),
            });
        }
    }
}

/// Returns the matches that have all groups, in the order of their values in `text`. A value that
/// several patterns capture counts once, so that it is not compared with itself.
fn matches<'t>(invariant: &NodeInvariant, text: &'t str) -> Vec<Captures<'t>> {
    let mut by_position = BTreeMap::new();
    // A search without groups is faster, and most lines do not match.
    for pattern in invariant.patterns.iter().filter(|it| it.is_match(text)) {
        for found in pattern.captures_iter(text) {
            let names = invariant.value.iter().chain(&invariant.per);
            let starts = names.map(|name| Some(found.name(name)?.start()));
            if let Some(starts) = starts.collect::<Option<Vec<_>>>() {
                by_position.entry(starts).or_insert(found);
            }
        }
    }
    by_position.into_values().collect()
}

/// The result of a status request.
pub(crate) struct Response {
    /// The text in which to search. It is empty if the request failed.
    pub(crate) body: String,
    /// A description for a user whose pattern never matches. It has no secrets.
    pub(crate) outcome: String,
}
