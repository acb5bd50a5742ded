//! Searches for the smallest plan that still fails, by delta debugging (Zeller and Hildebrandt
//! 2002). The entry point is [`shrink`].
//!
//! 1. If a run is expensive, make it cheap with a few bold edits (`descent`).
//!    Remove the faults that had no effect (`idle`).
//!    Then try small plans, with a few faults and operations from the failing run (`sketch`).
//!    If none fails, remove workloads, clients and faults while the operations are still
//!    generated, and then convert the remaining operations into a script. A large plan is first
//!    reduced by running random smaller versions of it (`sampling`). For expensive runs, the
//!    removals come before the small plans.
//! 2. Remove faults, operations, clients and nodes, until a round removes nothing.
//! 3. Simplify the values: remove the warm-up, restore defaults, round times and shorten names.
//!
//! A plan that fails under only one timing seed is of little use. Between passes, the shrinker
//! therefore tries variations that may fail more reliably (`reliability`), such as targeting a
//! role instead of a named node.
//!
//! The shrinker runs nothing itself: an [`Oracle`] runs the candidates and accepts those that
//! fail. A fault's start and end are always removed together.
//!
//! The shrinker trades up to a third of the failing timing seeds for fewer clients. A
//! candidate runs only the relevant checker, and only as many timing seeds as needed.

mod descent;
mod draw;
mod edits;
mod evidence;
mod hosts;
mod idle;
mod oracle;
mod reliability;
mod resend;
mod sampling;
mod scripts;
mod simplify;
mod sketch;
mod times;
mod warm_up;

use crate::{
    model::{Scenario, When, after_warm_up},
    plan::Plan,
    workloads::ScriptOp,
};
pub use descent::is_expensive;
pub use edits::with_faults;
use edits::{lacks_probe, script_of, validated, with_nodes, with_script, without_orphans};
use hosts::with_client_counts;
pub use oracle::{FailingRun, Oracle, PlanSize};
use squall_collections::DynSort;
use squall_history::{ClientId, Entry, EntryKind, SimTime};
use std::time::Duration;
pub use times::cut_off;
use times::{cut, earlier, first_event, halve_gaps, round_up};

/// Shrinks a failing `plan`, and returns the smallest plan found that still fails according to the
/// oracle. `history` is the history of the failing run, and `violated` is the time at which its
/// failure became certain.
pub fn shrink(plan: &Plan, history: &[Entry], violated: SimTime, oracle: &mut dyn Oracle) -> Plan {
    shrink_run(plan, &FailingRun::new(history.to_vec(), violated), oracle)
}

/// Like [`shrink`], and uses the violation's witness in `run` to decide what to remove first.
pub fn shrink_run(plan: &Plan, run: &FailingRun, oracle: &mut dyn Oracle) -> Plan {
    let mut shrinker = Shrinker::new(plan, run, oracle);
    if shrinker.drop_requests() {
        return shrinker.best;
    }
    let without_writes = shrinker.drop_warm_up_writes();
    let run = without_writes.as_ref().unwrap_or(run);
    let cheaper = shrinker
        .is_expensive
        .then(|| shrinker.descend(run))
        .flatten();
    if run.is_stored && cheaper.is_none() {
        let itself = [(shrinker.best.clone(), 0)];
        if shrinker.oracle.first_once(&itself).is_none() {
            return shrinker.best;
        }
    }
    let run = cheaper.as_ref().unwrap_or(run);
    let is_large = sampling::is_large(&shrinker.best);
    let without_idle = shrinker.drop_idle_faults(run);
    let run = without_idle.as_ref().unwrap_or(run);
    // Starting binaries makes even a small plan expensive, so sketches could use up the budget
    // before anything is removed.
    if shrinker.is_expensive || !shrinker.sketch(&run.history, run.at) {
        // A generated workload depends on no single operation, so it may keep failing when most of
        // the plan is removed.
        if is_large {
            shrinker.sample(run);
        } else if cheaper.is_none() {
            shrinker.cut_off(run.at);
        }
        shrinker.fewer_clients();
        shrinker.drop_faults();
        shrinker.shorten();
        let reduced = shrinker.oracle.failing_run(&shrinker.best);
        let run = reduced.as_ref().unwrap_or(run);
        if !shrinker.sketch(&run.history, run.at) {
            shrinker.convert_to_script(&run.history);
            shrinker.cut_off(run.at);
        }
    }
    // First accept any failure, which is cheap to test. Then make it more reliable.
    shrinker.drop_faults();
    shrinker.fewer_nodes();
    shrinker.drop_ops();
    shrinker.merge_clients();
    shrinker.shorten();
    if !is_large {
        shrinker.sample_if_stalled();
    }
    shrinker.stabilize();
    loop {
        let before = PlanSize::of(&shrinker.best);
        shrinker.drop_faults();
        shrinker.drop_ops();
        shrinker.merge_clients();
        shrinker.fewer_clients();
        shrinker.fewer_nodes();
        shrinker.shorten();
        if PlanSize::of(&shrinker.best) == before || shrinker.oracle.is_spent() {
            break;
        }
    }
    shrinker.stabilize();
    shrinker.drop_warm_up();
    shrinker.simplify();
    shrinker.drop_faults();
    shrinker.drop_ops();
    shrinker.merge_clients();
    shrinker.fewest_clients();
    in_order(shrinker.best)
}

/// Like [`shrink_run`], but makes only the few bold edits that lower the cost of a run.
pub fn cheapen(plan: &Plan, run: &FailingRun, oracle: &mut dyn Oracle) -> Plan {
    let mut shrinker = Shrinker::new(plan, run, oracle);
    if shrinker.drop_requests() {
        return shrinker.best;
    }
    let without_writes = shrinker.drop_warm_up_writes();
    shrinker.descend(without_writes.as_ref().unwrap_or(run));
    in_order(shrinker.best)
}

/// Lists the plan's faults as the planner does: those with a trigger first, and the others by time.
/// This does not change the run.
pub fn in_order(plan: Plan) -> Plan {
    let mut sorted = plan.clone().into_scenario();
    sorted.tidy_steps();
    sorted.faults.dyn_sort_by_key(|fault| match fault.when {
        When::At(at) => Some(at),
        _ => None,
    });
    Plan::try_from(sorted).unwrap_or(plan)
}

/// Returns plans that differ from `plan` by one change that may make it fail under more timing
/// seeds. The smallest changes come first.
pub fn variations(plan: &Plan) -> Vec<Plan> {
    let all = reliability::variations(plan).into_iter();
    all.filter_map(to_candidate).collect()
}

/// Converts an edited scenario to a plan, if it is [valid](validated) and its clients can work.
fn to_candidate(edited: Scenario) -> Option<Plan> {
    Plan::try_from(validated(edited).filter(|scenario| !lacks_probe(scenario))?).ok()
}

struct Shrinker<'o> {
    best: Plan,
    oracle: &'o mut dyn Oracle,
    /// The plan's counts after the last attempt to remove operations. The shrinker does not try
    /// again until one of them changes.
    size_at_last_drop: Option<Counts>,
    /// True if the original run was [expensive](is_expensive).
    is_expensive: bool,
}

#[derive(PartialEq)]
struct Counts {
    faults: usize,
    ops: Option<usize>,
    nodes: u32,
}

impl<'o> Shrinker<'o> {
    fn new(plan: &Plan, run: &FailingRun, oracle: &'o mut dyn Oracle) -> Shrinker<'o> {
        // `sometimes`, `about`, `dropped` and `regression` describe the original, not the shrunk plan.
        let extension = EntryKind::Event {
            event: crate::model::FAULTS_EXTENDED,
            node: None,
        };
        let stripped = Scenario {
            // Unless the failure needs it, this would only lengthen the runs of short candidates.
            repeats_early_faults: run.history.iter().any(|entry| entry.what == extension),
            sometimes: vec![],
            about: String::new(),
            dropped: vec![],
            regression: None,
            ..plan.clone().into_scenario()
        };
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
    fn offer(&mut self, candidate: Scenario) -> bool {
        self.offer_first(vec![candidate])
    }

    fn offer_first(&mut self, candidates: Vec<Scenario>) -> bool {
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

    /// Looks for a variation of the best plan that fails under more timing seeds. Later candidates
    /// must then fail as reliably as the best plan does.
    fn stabilize(&mut self) {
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
            let Some((at, better)) = self.oracle.steadier(&self.best, &candidates) else {
                break;
            };
            self.best = candidates[at].clone();
            self.size_at_last_drop = None;
            score = better;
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
    fn as_script(&self, history: &[Entry]) -> Option<Scenario> {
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

    fn convert_to_script(&mut self, history: &[Entry]) {
        if script_of(&self.best).is_none()
            && let Some(candidate) = self.as_script(history)
        {
            self.offer(candidate);
        }
    }

    /// Tries sketches, which are small plans built from the failing run. If no sketch reproduces
    /// the failure, retries the smallest ones with more timing seeds, unless runs are expensive.
    /// Returns whether a sketch became the best plan.
    fn sketch(&mut self, history: &[Entry], violated: SimTime) -> bool {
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
    fn cut_off(&mut self, violated: SimTime) {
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

    fn shorten(&mut self) {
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
    fn minimize<T: Clone>(&mut self, all: Vec<T>, build: impl Fn(&Scenario, Vec<T>) -> Scenario) {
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

    fn drop_faults(&mut self) {
        self.minimize(self.best.steps.clone(), |best, steps| {
            without_orphans(best.clone().with_steps(steps))
        });
        let faults = self.best.faults.clone();
        self.minimize(faults, |best, faults| {
            without_orphans(Scenario {
                faults,
                ..best.clone()
            })
        });
    }

    fn drop_ops(&mut self) {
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
    fn fewer_clients(&mut self) {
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
    fn merge_clients(&mut self) {
        self.offer_first(scripts::merged(&self.best));
    }

    /// Tries to reduce the script to two clients, and then to one. A candidate is accepted if it
    /// fails under at least two thirds as many timing seeds as before. The threshold is lowered
    /// because changing the clients changes the timing, so the full threshold would reject half of
    /// the equally good plans.
    fn fewest_clients(&mut self) {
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
    fn fewer_nodes(&mut self) {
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

#[cfg(test)]
mod tests;
