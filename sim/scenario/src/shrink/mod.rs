//! Shrinking: the smallest plan that still fails, by delta debugging (Zeller and Hildebrandt 2002).
//!
//! ```text
//!   plan + history ─► from the small end: a few faults and operations ([`sketch`])
//!        │            or, if none of these fails: fewer clients and faults while operations are generated; then each
//!        │            operation of what is left is written down (a script)
//!        │  faults ─► operations ─► clients ─► nodes ─► again, until nothing more goes
//!        ▼  then simpler values: defaults, rounder times, shorter names
//!   a plan that a person reads
//! ```
//!
//! A plan that fails by the luck of one world seed is worth little: between the passes it is made *steadier* (`steadier`): whom a fault
//! hits is said by role instead of by name, windows are widened, and what fails under more world seeds is kept.
//!
//! What fails is the oracle's business: it runs candidates and says which one it takes. So this is pure, and as fast as what it is given. A
//! fault's start and its stop are one thing here: they go together.

mod edits;
mod leaner;
mod oracle;
mod simpler;
mod sketch;
mod steadier;
mod times;

use crate::{
    faults,
    model::Scenario,
    plan::Plan,
    target::{Chosen, Target},
    workloads::Line,
};
pub use edits::with_faults;
use edits::{script_of, sound, with_clients, with_nodes, with_script};
pub use oracle::{Oracle, Weight};
use squall_history::{ClientId, Entry, EntryKind, SimTime};
use std::time::Duration;
pub use times::cut_off;
use times::{closer, cut, earlier, first_event, up};

/// The smallest plan that the oracle takes, from a plan that it would take. `history` is the plan's run,
/// `violated` when it became certain that it fails.
pub fn shrink(plan: &Plan, history: &[Entry], violated: SimTime, oracle: &mut dyn Oracle) -> Plan {
    // What only a sweep looks at says nothing of one plan.
    let told = Scenario {
        sometimes: vec![],
        about: String::new(),
        ..plan.clone().into_scenario()
    };
    let best = Plan::try_from(told).unwrap_or_else(|_| plan.clone());
    let mut shrinker = Shrinker {
        best,
        oracle,
        leanest: None,
    };
    if !shrinker.sketch(history, violated) {
        // What is generated hangs on no single operation, so it may go on failing while most of it goes.
        shrinker.cut_off(violated);
        shrinker.fewer_clients();
        shrinker.drop_faults();
        shrinker.shorter();
        let less = shrinker.oracle.run_of(&shrinker.best);
        let (history, violated) = less
            .as_ref()
            .map_or((history, violated), |(history, violated)| {
                (&history[..], *violated)
            });
        if !shrinker.sketch(history, violated) {
            shrinker.write_down(history);
            shrinker.cut_off(violated);
        }
    }
    // Whatever fails at all, as long as that is cheap to know: what is lucky is made steadier then.
    shrinker.drop_faults();
    shrinker.fewer_nodes();
    shrinker.drop_ops();
    shrinker.merge_clients();
    shrinker.shorter();
    shrinker.steady();
    loop {
        let before = Weight::of(&shrinker.best);
        shrinker.drop_faults();
        shrinker.drop_ops();
        shrinker.merge_clients();
        shrinker.fewer_clients();
        shrinker.fewer_nodes();
        shrinker.shorter();
        if Weight::of(&shrinker.best) == before || shrinker.oracle.is_spent() {
            break;
        }
    }
    shrinker.steady();
    shrinker.simpler();
    shrinker.drop_faults();
    shrinker.drop_ops();
    shrinker.merge_clients();
    shrinker.fewest_clients();
    shrinker.best
}

struct Shrinker<'o> {
    best: Plan,
    oracle: &'o mut dyn Oracle,
    /// How many faults, operations and nodes there were when no operation could go.
    leanest: Option<(usize, Option<usize>, u32)>,
}

impl Shrinker<'_> {
    /// Takes a candidate if the oracle does.
    fn offer(&mut self, candidate: Scenario) -> bool {
        self.offer_first(vec![candidate])
    }

    fn offer_first(&mut self, candidates: Vec<Scenario>) -> bool {
        let mut candidates: Vec<Plan> = candidates
            .into_iter()
            .filter_map(|c| Plan::try_from(c).ok())
            .collect();
        match self.oracle.first(&candidates) {
            Some(at) => {
                self.best = candidates.swap_remove(at);
                true
            }
            None => false,
        }
    }

    /// Makes it fail under more world seeds, then holds it there.
    fn steady(&mut self) {
        if self.oracle.is_spent() {
            return;
        }
        let trials = self.oracle.trials();
        let mut score = self.oracle.score(&self.best);
        for _ in 0..6 {
            if score + 1 >= trials || self.oracle.is_spent() {
                break;
            }
            let variations = steadier::steadier(&self.best).into_iter();
            let candidates: Vec<Plan> = variations.filter_map(|c| Plan::try_from(c).ok()).collect();
            let Some((at, better)) = self.oracle.steadier(&self.best, &candidates) else {
                break;
            };
            self.best = candidates[at].clone();
            self.leanest = None;
            score = better;
        }
        // To refuse what need not fail often takes as many runs as there are worlds.
        self.oracle.demand(if score * 3 < trials {
            1
        } else {
            score.min(trials - 1)
        });
    }

    /// Every operation of the run, as a script; `None` if there is no way to write one down.
    fn written_down(&self, history: &[Entry]) -> Option<Scenario> {
        let lines = self.best.service.lines()?;
        // What has numbers that are the run's own cannot be written down.
        if history.iter().any(|entry| matches!(&entry.what, EntryKind::Invoke { ask, .. } if (lines.write)(ask).is_none())) {
            return None;
        }
        let mut ops = Vec::new();
        for entry in history {
            match &entry.what {
                EntryKind::Invoke {
                    client: ClientId(client),
                    ask,
                    ..
                } => {
                    let at = Duration::from_micros(entry.t.0 / 1000);
                    ops.push(Line {
                        client: *client,
                        at,
                        op: ask.clone(),
                    });
                }
                EntryKind::Healed { .. } => break,
                _ => {}
            }
        }
        // The history may be from before some clients went.
        let clients = ops
            .iter()
            .map(|line| line.client)
            .fold(self.best.clients(), u32::max);
        Some(with_script(&self.best, clients, ops))
    }

    fn write_down(&mut self, history: &[Entry]) {
        if script_of(&self.best).is_none()
            && let Some(candidate) = self.written_down(history)
        {
            self.offer(candidate);
        }
    }

    /// Looks for a plan that is small from the beginning: the smallest ones at last in more worlds.
    fn sketch(&mut self, history: &[Entry], violated: SimTime) -> bool {
        let whole = if script_of(&self.best).is_some() {
            Some((*self.best).clone())
        } else {
            self.written_down(history)
        };
        let Some(whole) = whole else { return false };
        let sketches =
            |size_max| sketch::sketches(&whole, Duration::from_nanos(violated.0), size_max);
        if self.offer_first(sketches(sketch::LARGEST)) {
            return true;
        }
        self.oracle.persist(true);
        let found = self.offer_first(sketches(sketch::SMALL));
        self.oracle.persist(false);
        found
    }

    /// What comes after the violation has no part in it.
    fn cut_off(&mut self, violated: SimTime) {
        let whole = self.best.duration;
        let at = Duration::from_nanos(violated.0);
        let mut ends: Vec<Duration> = [
            at,
            at + Duration::from_millis(200),
            at + Duration::from_secs(1),
        ]
        .into_iter()
        .map(up)
        .collect();
        ends.extend([whole / 8, whole / 4, whole / 2, whole * 3 / 4].map(up));
        ends.retain(|end| *end < whole && !end.is_zero());
        ends.sort_unstable();
        for end in ends {
            let candidate = cut(&self.best, end);
            if self.offer(candidate) {
                return;
            }
        }
    }

    fn shorter(&mut self) {
        for parts in [(1, 2), (3, 4), (9, 10)] {
            loop {
                let end = up(self.best.duration * parts.0 / parts.1);
                if end >= self.best.duration || end.is_zero() || !self.offer(cut(&self.best, end)) {
                    break;
                }
            }
        }
        // And what comes before the first thing that happens: mostly that is the first election, which takes a second.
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
        // And half of each pause between what happens.
        while let Some(candidate) = closer(&self.best) {
            if !self.offer(candidate) {
                break;
            }
        }
    }

    /// Delta debugging of a list: ever smaller pieces are left out, as long as that is taken.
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
                // Several pieces side by side: the first whose absence is taken goes.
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
                    Some((
                        *start,
                        Plan::try_from(build(&self.best, without(*start))).ok()?,
                    ))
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
        let faults = self.best.faults.clone();
        self.minimize(faults, |best, mut faults| {
            // Whom a fault is about that is about the same ones as another goes with that one.
            loop {
                let bound: Vec<String> = faults.iter().filter_map(|f| f.bind.clone()).collect();
                let is_sound = |target: &Target| {
                    if let Target::Chosen(Chosen::Bound(name)) = target {
                        bound.contains(name)
                    } else {
                        true
                    }
                };
                let before = faults.len();
                faults.retain(|f| faults::targets(&*f.fault).iter().all(is_sound));
                if faults.len() == before {
                    break;
                }
            }
            Scenario {
                faults,
                ..best.clone()
            }
        });
    }

    fn drop_ops(&mut self) {
        self.offer_first(leaner::sooner_snapshots(&self.best));
        let Some(script) = script_of(&self.best) else {
            return;
        };
        let clients = script.count();
        let size = |best: &Plan| (best.faults.len(), Weight::of(best).ops, best.nodes());
        // Where nothing more could go, nothing can for a later end or shorter names.
        if self.leanest == Some(size(&self.best)) {
            return;
        }
        self.minimize(script.ops.all, |best, ops| with_script(best, clients, ops));
        self.leanest = Some(size(&self.best));
    }

    /// Fewer clients whose operations are generated.
    fn fewer_clients(&mut self) {
        for few in [1, 2, 3] {
            if script_of(&self.best).is_some() || few >= self.best.clients() {
                return;
            }
            let candidate = with_clients(&self.best, few);
            if let Some(candidate) = sound(candidate)
                && self.offer(candidate)
            {
                return;
            }
        }
    }

    /// The same operations by fewer clients.
    fn merge_clients(&mut self) {
        self.offer_first(leaner::merged(&self.best));
    }

    /// Two clients or one, if that fails in at least two thirds as many worlds. Other clients have other luck: to ask for all of them would
    /// refuse every other plan that is just as good.
    fn fewest_clients(&mut self) {
        let (score, before) = (self.oracle.score(&self.best), self.best.clients());
        let least = (2 * score / 3).max(2);
        if score < least {
            return;
        }
        // Most fail nowhere, which a glance tells.
        self.oracle.demand(1);
        for clients in [2, 1] {
            let mut left: Vec<Plan> = leaner::by_fewer(&self.best, clients)
                .into_iter()
                .filter_map(|c| Plan::try_from(c).ok())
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
            self.leanest = None;
            self.drop_ops();
        }
    }

    /// A smaller cluster; faults forget the nodes that are gone.
    fn fewer_nodes(&mut self) {
        for few in [1, 2, 3, 5] {
            if few >= self.best.nodes() {
                return;
            }
            let candidate = with_nodes(&self.best, few);
            if let Some(candidate) = sound(candidate)
                && self.offer(candidate)
            {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests;
