//! The state of a search for a smaller plan, and its basic passes.

use super::{
    edits::{script_of, to_candidate, validated, with_nodes, with_script, without_orphans},
    hosts::with_client_counts,
    oracle::{FailingRun, Oracle, PlanSize},
    reliability, scripts, sketch,
    step_edits::without_steps,
    times::{cut, earlier, first_event, halve_gaps, round_up},
};
use crate::{
    model::{WrittenPlan, after_warm_up},
    plan::Plan,
    workloads::ScriptOp,
};
use squall_collections::DynSort;
use squall_history::{ClientId, Entry, EntryKind, SimTime};
use std::time::Duration;

/// The length of a history from which a run is expensive even without binaries.
const LONG_HISTORY: usize = 100_000;

/// Returns whether the run of `plan` that has this history is so expensive that the shrinker first
/// lowers its cost. The measured CPU time would make the search nondeterministic.
pub fn is_expensive(plan: &Plan, history: &[Entry]) -> bool {
    plan.system_file().is_some() || history.len() >= LONG_HISTORY
}

/// Returns plans that differ from `plan` by one change that may make it fail under more timing
/// seeds. The smallest changes come first.
pub fn variations(plan: &Plan) -> Vec<Plan> {
    let all = reliability::variations(plan).into_iter();
    all.filter_map(to_candidate).collect()
}

pub(super) struct Shrinker<'o> {
    pub(super) best: Plan,
    pub(super) oracle: &'o mut dyn Oracle,
    /// The plan's counts after the last attempt to remove operations. The shrinker does not try
    /// again until one of them changes.
    pub(super) size_at_last_drop: Option<Counts>,
    /// True if the original run was [expensive](is_expensive).
    pub(super) is_expensive: bool,
}

#[derive(PartialEq)]
pub(super) struct Counts {
    faults: usize,
    ops: Option<usize>,
    nodes: u32,
}

impl<'o> Shrinker<'o> {
    pub(super) fn new(plan: &Plan, run: &FailingRun, oracle: &'o mut dyn Oracle) -> Shrinker<'o> {
        // `sometimes`, `about`, `dropped` and `regression` describe the original, not the shrunk plan.
        let extension = EntryKind::Event {
            event: crate::model::FAULTS_EXTENDED,
            node: None,
        };
        let mut stripped = plan.clone().into_written();
        // Unless the failure needs it, this would only lengthen the runs of short candidates.
        stripped.repeats_early_faults = run.history.iter().any(|entry| entry.what == extension);
        stripped.sometimes.clear();
        stripped.about.clear();
        stripped.dropped.clear();
        stripped.regression = None;
        let best = Plan::try_from(stripped).unwrap_or_else(|_| plan.clone());
        Shrinker {
            best,
            oracle,
            size_at_last_drop: None,
            is_expensive: is_expensive(plan, &run.history),
        }
    }

    /// Makes the candidate the best plan if the oracle finds that it still fails. Returns whether
    /// the candidate was adopted.
    pub(super) fn offer(&mut self, candidate: WrittenPlan) -> bool {
        self.offer_first(vec![candidate])
    }

    pub(super) fn offer_first(&mut self, candidates: Vec<WrittenPlan>) -> bool {
        if self.oracle.is_spent() {
            return false;
        }
        let mut candidates: Vec<Plan> = candidates.into_iter().filter_map(to_candidate).collect();
        match self.oracle.first(&candidates) {
            Some(at) => {
                self.best = candidates.swap_remove(at);
                true
            }
            None => false,
        }
    }

    /// Like [`Self::offer_first`], but tries each candidate only under the timing with its number.
    pub(super) fn offer_once(&mut self, mut candidates: Vec<(Plan, usize)>) -> bool {
        let found = self.oracle.first_once(&candidates);
        found.is_some_and(|index| {
            (self.best, _) = candidates.swap_remove(index);
            true
        })
    }

    /// Looks for a variation of the best plan that fails under more timing seeds. Later candidates
    /// must then fail as reliably as the best plan does.
    pub(super) fn stabilize(&mut self) {
        if self.oracle.is_spent() {
            return;
        }
        let trials = self.oracle.trials();
        let mut score = self.oracle.score(&self.best);
        for _ in 0..6 {
            if score + 1 >= trials || self.oracle.is_spent() {
                break;
            }
            let candidates = variations(&self.best);
            let Some(steadier) = self.oracle.steadier(&self.best, &candidates) else {
                break;
            };
            self.best = candidates[steadier.index].clone();
            self.size_at_last_drop = None;
            score = steadier.score;
        }
        // For a rare failure, require only one failing seed. A low threshold is expensive, because
        // rejecting a candidate then takes a run with almost every seed.
        self.oracle.demand(if score * 3 < trials {
            1
        } else {
            score.min(trials - 1)
        });
    }

    /// Returns the best plan with its workloads replaced by a script that replays the operations in
    /// `history`. Returns `None` if a script cannot express those operations.
    fn as_script(&self, history: &[Entry]) -> Option<WrittenPlan> {
        if self.best.workloads.is_empty() {
            return None;
        }
        let lines = self.best.service.script_syntax()?;
        if !self.best.command_clients().is_empty() {
            return None;
        }
        let history = after_warm_up(history);
        let requests = || history.iter().filter(squall_history::CommandOp::excluded());
        // A script cannot express operations with values that are specific to this run.
        let is_inexpressible = |entry: &Entry| match &entry.what {
            EntryKind::Invoke { ask: request, .. } => (lines.write)(request).is_none(),
            _ => false,
        };
        if requests().any(is_inexpressible) {
            return None;
        }
        let mut ops = Vec::new();
        for entry in requests() {
            match &entry.what {
                EntryKind::Invoke {
                    client: ClientId(client),
                    ask: request,
                    ..
                } => {
                    let at = Duration::from_micros(entry.t.0 / 1000);
                    ops.push(ScriptOp {
                        client: *client,
                        at,
                        op: request.clone(),
                    });
                }
                EntryKind::Healed { .. } => break,
                _ => {}
            }
        }
        // The history may come from a plan that had more clients.
        let clients = ops
            .iter()
            .map(|line| line.client)
            .fold(self.best.clients(), u32::max);
        Some(with_script(&self.best, clients, ops))
    }

    pub(super) fn convert_to_script(&mut self, history: &[Entry]) {
        if script_of(&self.best).is_none()
            && let Some(candidate) = self.as_script(history)
        {
            self.offer(candidate);
        }
    }

    /// Tries sketches, which are small plans built from the failing run. If no sketch reproduces
    /// the failure, retries the smallest ones with more timing seeds, unless runs are expensive.
    /// Returns whether a sketch became the best plan.
    pub(super) fn sketch(&mut self, history: &[Entry], violated: SimTime) -> bool {
        if self.oracle.is_spent() {
            return false;
        }
        let whole = if script_of(&self.best).is_some() {
            Some((*self.best).clone())
        } else {
            self.as_script(history)
        };
        let Some(whole) = whole else { return false };
        let mut violated = Duration::from_nanos(violated.0);
        if self.is_expensive {
            // The final reads can be much later, and a sketch would last until then.
            violated = violated.min(whole.duration);
        }
        let sketches = |size_max| sketch::sketches(&whole, violated, size_max);
        if self.is_expensive {
            let valid = sketches(sketch::LARGEST)
                .into_iter()
                .filter_map(to_candidate);
            let mut once = Vec::from_iter(valid.map(|sketch| (sketch, 0)));
            let Some(index) = self.oracle.first_once(&once) else {
                return false;
            };
            (self.best, _) = once.swap_remove(index);
            return true;
        }
        if self.offer_first(sketches(sketch::LARGEST)) {
            return true;
        }
        self.oracle.persist(true);
        let found = self.offer_first(sketches(sketch::SMALL));
        self.oracle.persist(false);
        found
    }

    /// Tries to shorten the plan so that it ends soon after the violation, because later events
    /// cannot have caused the violation.
    pub(super) fn cut_off(&mut self, violated: SimTime) {
        let whole = self.best.duration;
        let at = Duration::from_nanos(violated.0);
        let mut ends: Vec<Duration> = [
            at,
            at + Duration::from_millis(200),
            at + Duration::from_secs(1),
        ]
        .into_iter()
        .map(round_up)
        .collect();
        ends.extend([whole / 8, whole / 4, whole / 2, whole * 3 / 4].map(round_up));
        ends.retain(|end| *end < whole && !end.is_zero());
        ends.dyn_sort();
        for end in ends {
            let candidate = cut(&self.best, end);
            if self.offer(candidate) {
                return;
            }
        }
    }

    pub(super) fn shorten(&mut self) {
        for (kept, parts) in [(1, 2), (3, 4), (9, 10)] {
            loop {
                let end = round_up(self.best.duration * kept / parts);
                if end >= self.best.duration || end.is_zero() || !self.offer(cut(&self.best, end)) {
                    break;
                }
            }
        }
        // Shorten the time before the first fault or operation. It may be needed for the first
        // election, which takes a second.
        let Some(first) = first_event(&self.best) else {
            return;
        };
        for keep in [0, 300, 1_000, 2_000].map(Duration::from_millis) {
            if first > keep + Duration::from_millis(100) {
                let candidate = earlier(&self.best, first - keep);
                if self.offer(candidate) {
                    break;
                }
            }
        }
        // Halve the gaps between faults and operations.
        while let Some(candidate) = halve_gaps(&self.best) {
            if !self.offer(candidate) {
                break;
            }
        }
    }

    /// Minimizes a list by delta debugging: removes ever smaller chunks as long as the plan still
    /// fails. `build` makes a plan from the remaining items.
    pub(super) fn minimize<T: Clone>(
        &mut self,
        all: Vec<T>,
        build: impl Fn(&WrittenPlan, Vec<T>) -> WrittenPlan,
    ) {
        let mut left = all;
        if left.is_empty() {
            return;
        }
        let nothing = build(&self.best, vec![]);
        if self.offer(nothing) {
            return;
        }
        let mut piece = left.len().div_ceil(2);
        loop {
            let mut at = 0;
            let mut any = false;
            while at < left.len() {
                // Offer several removals at once, and apply the first that is accepted.
                let width = self.oracle.width().max(1);
                let starts: Vec<usize> = (0..width)
                    .map(|i| at + i * piece)
                    .take_while(|s| *s < left.len())
                    .collect();
                let without = |start: usize| {
                    let mut fewer = left.clone();
                    fewer.drain(start..(start + piece).min(left.len()));
                    fewer
                };
                let build = |start: &usize| {
                    Some((*start, to_candidate(build(&self.best, without(*start)))?))
                };
                let (from, mut candidates): (Vec<usize>, Vec<Plan>) =
                    starts.iter().filter_map(build).unzip();
                match self.oracle.first(&candidates) {
                    Some(i) => {
                        self.best = candidates.swap_remove(i);
                        left = without(from[i]);
                        any = true;
                        at = from[i];
                    }
                    None => at += piece * starts.len(),
                }
                if self.oracle.is_spent() || left.is_empty() {
                    return;
                }
            }
            if piece == 1 {
                if !any {
                    return;
                }
                continue;
            }
            piece = piece.div_ceil(2).min(left.len().max(1));
        }
    }

    pub(super) fn drop_faults(&mut self) {
        let ids = self.best.steps().into_iter().map(|step| step.id.clone());
        self.minimize(ids.collect(), |best, ids| {
            without_steps(best, |step| !ids.contains(&step.id))
        });
        let faults = self.best.faults.clone();
        self.minimize(faults, |best, faults| {
            let mut edited = best.clone();
            edited.faults = faults;
            without_orphans(edited)
        });
    }

    pub(super) fn drop_ops(&mut self) {
        self.offer_first(scripts::sooner_snapshots(&self.best));
        let Some(script) = script_of(&self.best) else {
            return;
        };
        let clients = script.count();
        let size = |best: &Plan| Counts {
            faults: best.faults.len(),
            ops: PlanSize::of(best).ops,
            nodes: best.nodes(),
        };
        // Skip the search if it already failed at this size. Changes of times or names are unlikely
        // to help it.
        if self.size_at_last_drop == Some(size(&self.best)) {
            return;
        }
        self.minimize(script.ops.all, |best, ops| with_script(best, clients, ops));
        self.size_at_last_drop = Some(size(&self.best));
    }

    /// Removes generated workloads, and reduces the number of clients in the others.
    pub(super) fn fewer_clients(&mut self) {
        if script_of(&self.best).is_some() {
            return;
        }
        for index in (0..self.best.workloads.len()).rev() {
            if self.best.workloads.len() > 1 {
                self.limit_clients(|other| if other == index { 0 } else { u32::MAX });
            }
        }
        for count in [1, 2, 3] {
            if self.limit_clients(|_| count) {
                return;
            }
        }
    }

    /// Offers the plan with at most `limit(i)` clients in workload `i`, if that removes a client.
    /// Returns whether the candidate was adopted.
    fn limit_clients(&mut self, limit: impl Fn(usize) -> u32) -> bool {
        let counts: Vec<u32> = (0..self.best.workloads.len()).map(limit).collect();
        let candidate = without_orphans(with_client_counts(&self.best, &counts));
        candidate.clients() < self.best.clients() && self.offer(candidate)
    }

    /// Reassigns the script's operations to fewer clients.
    pub(super) fn merge_clients(&mut self) {
        self.offer_first(scripts::merged(&self.best));
    }

    /// Tries to reduce the script to two clients, and then to one. A candidate is accepted if it
    /// fails under at least two thirds as many timing seeds as before. The threshold is lowered
    /// because changing the clients changes the timing, so the full threshold would reject half of
    /// the equally good plans.
    pub(super) fn fewest_clients(&mut self) {
        let score = self.oracle.score(&self.best);
        let before = self.best.clients();
        let least = (2 * score / 3).max(2);
        if score < least || self.oracle.is_spent() {
            return;
        }
        // Most candidates never fail, so filter them with the cheap test first.
        self.oracle.demand(1);
        for clients in [2, 1] {
            let mut left: Vec<Plan> = scripts::variations_with_clients(&self.best, clients)
                .into_iter()
                .filter_map(to_candidate)
                .collect();
            while let Some(found) = self
                .oracle
                .first(&left)
                .and_then(|at| left.drain(..=at).next_back())
            {
                if self.oracle.score(&found) >= least {
                    self.best = found;
                    break;
                }
            }
            if self.best.clients() > clients {
                break;
            }
        }
        self.oracle.demand(least);
        if self.best.clients() < before {
            self.size_at_last_drop = None;
            self.drop_ops();
        }
    }

    /// Reduces the cluster size, and removes the deleted nodes from the faults.
    pub(super) fn fewer_nodes(&mut self) {
        for count in [1, 2, 3, 5] {
            if count >= self.best.nodes() {
                return;
            }
            let candidate = with_nodes(&self.best, count);
            if let Some(candidate) = validated(candidate)
                && self.offer(candidate)
            {
                return;
            }
        }
    }
}
