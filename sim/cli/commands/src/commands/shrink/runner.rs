//! Who judges candidates: each is run under one world seed after the other, no more than it takes to decide.
//!
//! What is decided does not hang on how many run side by side, nor on the order of the worlds: those that refuse most come first.

use crate::terminal::Progress;
use squall_history::{Entry, SimTime};
use squall_scenario::{Plan, shrink::Oracle};
use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicBool, Ordering},
};

/// Whether a plan fails as it must under this world seed, and the CPU-seconds that it took to know.
pub(super) type Trial<'s> = dyn Fn(&Plan, u64) -> (bool, f64) + Sync + 's;

/// While one world is enough, a candidate is tried in so many: what fails by luck has some in another one.
const LUCKY: usize = 3;

/// The same for what is cheap.
const PERSISTENT: usize = 8;

/// Of the variations that are steadier by the first look, no more are looked at closely.
const CLOSELY: usize = 6;

/// In how many worlds where the plan itself does not fail each of its variations is tried: the more, the less that costs. It is told from the
/// plan, since what a run takes is never the same twice.
fn glances(plan: &Plan) -> usize {
    let node_seconds = plan.duration.as_secs_f64() * f64::from(plan.nodes());
    ((10.0 / node_seconds) as usize).clamp(2, 8)
}

/// The run of a plan under a world seed, and when it became certain that it fails.
pub(super) type Run<'s> = dyn Fn(&Plan, u64) -> Option<(Vec<Entry>, SimTime)> + Sync + 's;

pub(super) struct Runner<'s> {
    trial: &'s Trial<'s>,
    /// Runs a plan for its history; `None`: nobody has one.
    pub(super) replay: Option<&'s Run<'s>>,
    worlds: Vec<u64>,
    /// The one in which the best plan is known to fail.
    home: usize,
    /// How many candidates did not fail in each.
    refused: Vec<u32>,
    /// Under how many worlds a candidate must fail.
    need: usize,
    /// While one is enough: in how many it is tried.
    lucky: usize,
    /// What is known of each candidate, by its text: whether it fails in each world.
    known: BTreeMap<String, Vec<Option<bool>>>,
    pub(super) runs: u64,
    pub(super) spent: f64,
    budget: f64,
    jobs: usize,
    interrupted: &'s AtomicBool,
    pub(super) progress: Progress,
}

/// A candidate's text, and itself.
type Candidate<'p> = (String, &'p Plan);

impl<'s> Runner<'s> {
    /// With these worlds, of which the plan is known to fail in the first.
    pub(super) fn new(
        trial: &'s Trial<'s>,
        worlds: Vec<u64>,
        (budget, jobs): (f64, usize),
        interrupted: &'s AtomicBool,
    ) -> Runner<'s> {
        Runner {
            trial,
            replay: None,
            home: 0,
            refused: vec![0; worlds.len()],
            worlds,
            need: 1,
            lucky: LUCKY,
            known: BTreeMap::new(),
            runs: 0,
            spent: 0.0,
            budget,
            jobs,
            interrupted,
            progress: Progress::new(),
        }
    }

    /// A world in which this plan fails, the best one that was taken.
    pub(super) fn home(&mut self, plan: &Plan) -> u64 {
        let candidate = [(plan.to_yaml_text(), plan)];
        let order = if self.need == 1 {
            vec![self.home]
        } else {
            self.all()
        };
        for world in order {
            if self.knows(&candidate[0].0, world).is_none() {
                self.run(&candidate, &[(0, world)]);
            }
            if self.knows(&candidate[0].0, world) == Some(true) {
                return self.worlds[world];
            }
        }
        self.worlds[self.home]
    }

    fn all(&self) -> Vec<usize> {
        (0..self.worlds.len()).collect()
    }

    fn knows(&self, text: &str, world: usize) -> Option<bool> {
        self.known.get(text)?[world]
    }

    /// Runs these side by side: candidates by their places, each in a world.
    fn run(&mut self, candidates: &[Candidate<'_>], wave: &[(usize, usize)]) {
        let me = &*self;
        let done = in_parallel(wave, me.jobs, |(at, world)| {
            (me.trial)(candidates[*at].1, me.worlds[*world])
        });
        for ((at, world), (fails, cost)) in wave.iter().zip(done) {
            let known = self
                .known
                .entry(candidates[*at].0.clone())
                .or_insert_with(|| vec![None; self.worlds.len()]);
            known[*world] = Some(fails);
            self.refused[*world] += u32::from(!fails);
            self.runs += 1;
            self.spent += cost;
        }
        let worlds = if self.need == 1 {
            String::new()
        } else {
            format!(
                ", candidates must fail in {} of {} worlds",
                self.need,
                self.worlds.len()
            )
        };
        self.progress.update(|| {
            format!(
                "{} runs, {:.0} of {:.0} CPU-seconds{worlds}",
                self.runs, self.spent, self.budget
            )
        });
    }

    /// The worlds, those first that refused the most candidates.
    fn by_refusals(&self) -> Vec<usize> {
        let mut order = self.all();
        order.sort_by_key(|world| std::cmp::Reverse(self.refused[*world]));
        order
    }

    /// In which of these worlds, taken in order, a candidate must be run next to know whether it fails in `need` of them;
    /// or whether it does.
    fn next(&self, text: &str, order: &[usize], need: usize) -> Result<bool, Vec<usize>> {
        // Where one is enough it is to be the first of them, whatever was learned besides.
        let known: Vec<Option<bool>> = order.iter().map(|world| self.knows(text, *world)).collect();
        let known = if need == 1 {
            &known[..known.iter().take_while(|fails| fails.is_some()).count()]
        } else {
            &known[..]
        };
        let count = |fails: bool| known.iter().filter(|known| **known == Some(fails)).count();
        let (failed, passed) = (count(true), count(false));
        if failed >= need || passed + need > order.len() {
            return Ok(failed >= need);
        }
        let lacking = (need - failed).min(order.len() + 1 - need - passed);
        Err(order
            .iter()
            .copied()
            .filter(|world| self.knows(text, *world).is_none())
            .take(lacking)
            .collect())
    }

    /// The first that fails in `need` of these worlds.
    fn first_of(
        &mut self,
        candidates: &[Candidate<'_>],
        order: &[usize],
        need: usize,
    ) -> Option<usize> {
        loop {
            let mut wave = Vec::new();
            for (at, (text, _)) in candidates.iter().enumerate() {
                match self.next(text, order, need) {
                    Ok(true) if wave.is_empty() => return Some(at),
                    // Those after it are not needed, whatever becomes of those before it.
                    Ok(true) => break,
                    Ok(false) => {}
                    Err(worlds) => wave.extend(worlds.into_iter().map(|world| (at, world))),
                }
                if wave.len() >= self.jobs {
                    break;
                }
            }
            if wave.is_empty() || self.is_spent() {
                return None;
            }
            wave.truncate(self.jobs);
            self.run(candidates, &wave);
        }
    }

    /// Runs each of these in each of these worlds, as long as it may.
    fn look(&mut self, candidates: &[Candidate<'_>], which: &[usize], worlds: &[usize]) {
        let pairs = which
            .iter()
            .flat_map(|at| worlds.iter().map(move |world| (*at, *world)));
        let lacking: Vec<(usize, usize)> = pairs
            .filter(|(at, world)| self.knows(&candidates[*at].0, *world).is_none())
            .collect();
        for wave in lacking.chunks(self.jobs) {
            if self.is_spent() {
                return;
            }
            self.run(candidates, wave);
        }
    }

    /// In how many of these worlds it fails, as far as it was tried.
    fn failures(&self, text: &str, worlds: &[usize]) -> usize {
        worlds
            .iter()
            .filter(|world| self.knows(text, **world) == Some(true))
            .count()
    }
}

fn texts(candidates: &[Plan]) -> Vec<Candidate<'_>> {
    candidates
        .iter()
        .map(|candidate| (candidate.to_yaml_text(), candidate))
        .collect()
}

impl Oracle for Runner<'_> {
    fn first(&mut self, candidates: &[Plan]) -> Option<usize> {
        let candidates = texts(candidates);
        if self.need > 1 {
            return self.first_of(&candidates, &self.by_refusals(), self.need);
        }
        let others = (0..self.worlds.len())
            .filter(|world| *world != self.home)
            .take(self.lucky - 1);
        let order: Vec<usize> = std::iter::once(self.home).chain(others).collect();
        let found = self.first_of(&candidates, &order, 1)?;
        self.home = order
            .into_iter()
            .find(|world| self.knows(&candidates[found].0, *world) == Some(true))?;
        Some(found)
    }

    fn run_of(&mut self, taken: &Plan) -> Option<(Vec<Entry>, SimTime)> {
        let world = self.home(taken);
        (self.replay?)(taken, world)
    }

    fn width(&self) -> usize {
        self.jobs
    }

    fn is_spent(&self) -> bool {
        self.spent >= self.budget || self.interrupted.load(Ordering::Relaxed)
    }

    fn persist(&mut self, persist: bool) {
        self.lucky = if persist { PERSISTENT } else { LUCKY };
    }

    fn score(&mut self, plan: &Plan) -> usize {
        let (candidate, all) = ([(plan.to_yaml_text(), plan)], self.all());
        self.look(&candidate, &[0], &all);
        self.failures(&candidate[0].0, &all)
    }

    fn steadier(&mut self, than: &Plan, candidates: &[Plan]) -> Option<(usize, usize)> {
        let (glances, than, candidates) = (glances(than), than.to_yaml_text(), texts(candidates));
        // Whoever fails more often does so where this one does not.
        let (hard, easy): (Vec<usize>, Vec<usize>) = self
            .all()
            .into_iter()
            .partition(|world| self.knows(&than, *world) != Some(true));
        let mut best = (None, easy.len());
        let order: Vec<usize> = hard.iter().chain(&easy).copied().collect();
        let mut left: Vec<usize> = (0..candidates.len()).collect();
        for seen in glances.min(hard.len())..=order.len() {
            self.look(&candidates, &left, &order[..seen]);
            left.retain(|at| self.failures(&candidates[*at].0, &order[..seen]) > 0);
            // Those that come first change the least.
            left.sort_by_key(|at| {
                (
                    std::cmp::Reverse(self.failures(&candidates[*at].0, &order[..seen])),
                    *at,
                )
            });
            if left.len() <= CLOSELY {
                break;
            }
            left.truncate(left.len().div_ceil(2).max(CLOSELY));
        }
        for at in left {
            if best.1 + 1 >= self.worlds.len() || self.is_spent() {
                break;
            }
            if self
                .first_of(&candidates[at..=at], &order, best.1 + 1)
                .is_some()
            {
                self.look(&candidates, &[at], &order);
                best = (Some(at), self.failures(&candidates[at].0, &order));
            }
        }
        best.0.map(|at| (at, best.1))
    }

    fn trials(&self) -> usize {
        self.worlds.len()
    }

    fn demand(&mut self, score: usize) {
        self.need = score;
    }
}

pub(crate) fn in_parallel<T: Sync, R: Send>(
    items: &[T],
    jobs: usize,
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let mut results = Vec::new();
    for chunk in items.chunks(jobs.max(1)) {
        let done: Vec<R> = std::thread::scope(|scope| {
            let running: Vec<_> = chunk
                .iter()
                .map(|item| scope.spawn(|| work(item)))
                .collect();
            running
                .into_iter()
                .map(|r| {
                    r.join()
                        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
                })
                .collect()
        });
        results.extend(done);
    }
    results
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, EntryKind, Op, OpId, stream};
    use squall_scenario::{
        plan,
        shrink::shrink,
        testing::{Note, parse},
    };

    const SCENARIO: &str = "
format: 1
name: lucky
cluster: { nodes: 3 }
workloads: [ notes: { clients: 3, keys: 2 } ]
duration: 9s
faults:
  - every: 1s..2s
    partition: { isolate: leader, for: 1s }
";

    fn lucky() -> Plan {
        plan(&parse("lucky", SCENARIO).unwrap(), 1)
    }

    fn worlds() -> Vec<u64> {
        (100..112).collect()
    }

    #[test]
    fn the_same_plan_is_found_however_many_run_side_by_side() {
        // It fails in its own world, and in two of three others if there is a fault.
        let whole = lucky();
        let own = whole.to_yaml_text();
        let trial = |plan: &Plan, world: u64| {
            let text = plan.to_yaml_text();
            let luck = !stream(world, &text).bits().is_multiple_of(3);
            (text == own || (luck && !plan.faults.is_empty()), 0.001)
        };
        let ask = |i: u64| EntryKind::Invoke {
            client: ClientId(i as u32 % 3 + 1),
            op: OpId(i),
            ask: Op::new(Note::Put(format!("v{i}"))),
        };
        let history: Vec<Entry> = (0..60)
            .map(|i| Entry {
                t: SimTime(i * 100_000_000),
                what: ask(i),
            })
            .collect();
        let shrunk = |jobs: usize| {
            let never = AtomicBool::new(false);
            let mut runner = Runner::new(&trial, worlds(), (60.0, jobs), &never);
            let small = shrink(&whole, &history, SimTime(6_000_000_000), &mut runner);
            let home = runner.home(&small);
            assert!(trial(&small, home).0, "it fails in the world that is told");
            (small.to_yaml_text(), home)
        };
        let alone = shrunk(1);
        assert_eq!(alone, shrunk(2));
        assert_eq!(alone, shrunk(7));
    }

    #[test]
    fn nothing_is_run_that_decides_nothing() {
        let trial = |_: &Plan, world: u64| (world < 110, 0.001);
        let never = AtomicBool::new(false);
        let mut runner = Runner::new(&trial, worlds(), (60.0, 2), &never);
        let whole = lucky();
        assert_eq!((runner.score(&whole), runner.runs), (10, 12));
        runner.demand(11);
        let other = whole.with_world_seed(7);
        assert_eq!(
            (runner.first(std::slice::from_ref(&other)), runner.runs),
            (None, 14),
            "the two worlds that refuse come first"
        );
        assert_eq!(
            (runner.first(&[other]), runner.runs),
            (None, 14),
            "what was tried is known"
        );
        runner.demand(10);
        assert_eq!((runner.first(&[whole]), runner.runs), (Some(0), 14));
    }
}
