//! Captures the values of a system file's `invariants` from a node's output and status responses.

use crate::{
    file::{NodeInvariant, StatusRequest},
    nodes::{incidents::Monitor, progress::Progress},
    output::shorten,
};
use regex_lite::Captures;
use squall_input::internal::secrets::Secrets;
use squall_run::{Reporter, internal::CapturedValues};
use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering::Relaxed},
};

/// The invariants of one boot of a node.
pub(crate) struct InvariantReader {
    invariants: Vec<NodeInvariant>,
    reporter: Reporter,
    secrets: Arc<Secrets>,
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
            for found in matches(invariant, line) {
                self.report(invariant, &found, line);
            }
        }
    }

    /// Reports each match in the response to `request`, which messages call `label`.
    pub(crate) fn on_response(&self, request: &StatusRequest, label: &str, response: Response) {
        for invariant in self.of(Some(request)) {
            for found in matches(invariant, &response.body) {
                self.report(invariant, &found, &format!("{label}: {}", &found[0]));
            }
            let last = shorten(&self.secrets.hide(&response.outcome));
            let label = self.secrets.hide(label);
            let reason = format!("no response to {label} matched its pattern (the last: {last})");
            self.reporter.declare_invariant(&invariant.name, reason);
        }
    }

    /// Does nothing if an optional group has not matched.
    fn report(&self, invariant: &NodeInvariant, found: &Captures<'_>, line: &str) {
        let has_lost_process = self.monitor.disruption().has_lost_process;
        let groups = [&invariant.value, &invariant.per].map(|names| {
            let texts = names.iter().map(|name| {
                let text = self.secrets.hide(found.name(name)?.as_str());
                Some((name.as_str(), text.to_string()))
            });
            texts.collect::<Option<Vec<_>>>()
        });
        if let [Some(value), Some(per)] = &groups {
            self.reporter.report_values(CapturedValues {
                invariant: &invariant.name,
                rule: invariant.rule,
                value,
                per,
                has_lost_process,
                line: &shorten(&self.secrets.hide(line)),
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
    /// A description for a user whose pattern never matches.
    pub(crate) outcome: String,
}
