//! The depth-first search that assigns writes of unknown outcome to gaps (revisions that no
//! successful write created).

use super::{
    super::{
        lookahead::{Expected, Lookahead},
        store::{State, agrees},
    },
    CheckFailure, Contradiction, Step,
    budget::{Budget, CANDIDATES_MAX, Furthest, STEPS_MAX, record_dead_end},
    engine::{Engine, UNSEEN},
    is_unknown,
    mismatch::DeadEnd,
    state::SearchState,
};
use crate::ops::stream;
use squall_collections::DynSort;
use squall_linear::frontier::Watchdog;
use std::{cell::OnceCell, collections::BTreeSet};

/// The maximum number of candidate writes that a search may apply, per gap in the history. The
/// final search, which runs if all others were inconclusive, may ignore this limit.
const CHOICES_PER_GAP: usize = 50;

/// The number of candidate writes that each search of the first round may apply. The limit grows by
/// two for each gap in the history.
const CHOICES_FIRST: usize = 300;

/// The number of candidate writes that a brief search may apply. The limit grows by two for each
/// gap in the history.
const CHOICES_BRIEF: usize = 200;

/// The number of searches in each round that try the candidate writes in a random order.
const SHUFFLES: u64 = 6;

/// The order in which the candidates for a gap are tried. Every order includes all candidates.
#[derive(Clone, Copy, Debug)]
enum Order {
    /// Tries first the writes that were invoked after the previously applied write, nearest in time
    /// first. A leader applies requests in order of arrival.
    ByInvocation,
    /// The most recently invoked write comes first, because a lost request rarely arrives late.
    LatestFirst,
    /// Tries first the write that leaves the fewest keys in conflict with their next read. If such
    /// a write is conditional, its condition may no longer hold later.
    Needed,
    /// A random order, generated from the given seed.
    Shuffled(u64),
}

/// A candidate explanation for a revision that no successful write created.
struct Choice {
    /// The index of the write, or `None` if a lease, a wait queue or another shard consumed the
    /// revision.
    op: Option<usize>,
    /// The index of the write's class of interchangeable writes, or `None` if a read reported that
    /// the write happened at this revision.
    class: Option<usize>,
    invoked_at: usize,
}

/// A branch point on the current search path: a gap, with the candidate writes for filling it.
struct Fork {
    before: SearchState,
    /// The candidates that have not been tried yet.
    choices: std::vec::IntoIter<Choice>,
    /// The approximate memory use of this fork, in bytes.
    bytes: usize,
    /// The first mismatch with a recorded response that was found while trying the candidate
    /// writes.
    first_failure: Option<DeadEnd>,
    /// Whether the search may report that no write explains this revision. It becomes false once a
    /// candidate write leads to a state that the search has already visited.
    dead: bool,
    /// Whether some candidate led to a new valid state.
    advanced: bool,
}

/// Returns the number of steps in `path` at or before `revision`.
fn forks_before(path: &[Step], revision: u64) -> usize {
    path.partition_point(|step| step.revision <= revision)
}

/// A reserved key in `SearchState::used`. Its entry counts the revisions that the search attributed
/// to leases, wait queues or other shards.
const EXTERNAL_CLASS: usize = usize::MAX;

impl<'o> Engine<'o> {
    /// Runs bounded searches that try the candidate writes in different orders, and returns the
    /// first conclusive result.
    ///
    /// A bad early choice can make one search take very long while another finishes at once (Gomes,
    /// Selman and Kautz 1998).
    pub(super) fn replay(
        &self,
        brief: bool,
        watchdog: Watchdog<'_>,
    ) -> Result<Vec<Step>, CheckFailure> {
        let last = self
            .seen_by
            .last_key_value()
            .map_or(1, |(revision, _)| *revision);
        if last > STEPS_MAX {
            return Err(CheckFailure::Unknown(format!(
                "the history is too long to check: a response has revision {last}, but the search \
                 can replay at most {STEPS_MAX} revisions"
            )));
        }
        let claimed = |revision: u64| {
            self.claims.contains_key(&revision) || self.out_of_model.claims.contains_key(&revision)
        };
        let lookahead = Lookahead::new(self.ops, claimed, last);
        let gaps = (last as usize).saturating_sub(self.claims.len());
        let limit = CHOICES_PER_GAP * gaps;
        let mut search =
            |order, choices_max| self.search(last, Some(&lookahead), order, choices_max, watchdog);
        let named = [Order::ByInvocation, Order::LatestFirst, Order::Needed];
        let orders: Vec<Order> = named
            .into_iter()
            .chain((1..=SHUFFLES).map(Order::Shuffled))
            .collect();
        if brief {
            return self.search(
                last,
                None,
                Order::ByInvocation,
                CHOICES_BRIEF + 2 * gaps,
                watchdog,
            );
        }
        // If there are too many candidates, restarting in other orders does not help.
        let long = self.classes.len() * gaps > CANDIDATES_MAX;
        // An order that starts well usually needs few choices, so each gets a small limit first.
        let limits = [CHOICES_FIRST + 2 * gaps, limit];
        let all = limits
            .into_iter()
            .filter(|_| !long)
            .flat_map(|max| orders.iter().map(move |order| (*order, max)));
        let decided = all
            .map(|(order, max)| search(order, max))
            .find(|verdict| !is_unknown(verdict));
        let verdict = decided.unwrap_or_else(|| {
            search(
                if long {
                    Order::ByInvocation
                } else {
                    Order::Needed
                },
                if long { limit } else { usize::MAX },
            )
        });
        if verdict.is_ok() || is_unknown(&verdict) {
            return verdict;
        }
        // Lookahead prunes before it reaches the offending response. A search without it gives a
        // better explanation, if it finishes.
        let explained = self.search(last, None, Order::ByInvocation, limit, watchdog);
        if is_unknown(&explained) {
            verdict
        } else {
            explained
        }
    }

    fn search(
        &self,
        last: u64,
        lookahead: Option<&Lookahead<'_>>,
        order: Order,
        choices_max: usize,
        watchdog: Watchdog<'_>,
    ) -> Result<Vec<Step>, CheckFailure> {
        let mut rng = stream(
            if let Order::Shuffled(n) = order { n } else { 0 },
            "choices",
        );
        let mut store = SearchState::of(State::default());
        self.check_reads(1, &store).map_err(|end| {
            CheckFailure::Invalid(Box::new(Contradiction {
                paths: vec![vec![]],
                path_count: 1,
                ..self.explain_dead_end(end)
            }))
        })?;
        let mut tried: BTreeSet<SearchState> = BTreeSet::new();
        // The dead end with the highest revision so far.
        let mut furthest: Option<Furthest> = None;
        let mut budget = Budget {
            choices_max,
            ..Budget::default()
        };
        // The gaps on the current path, and the choice made for each.
        let (mut forks, mut path): (Vec<Fork>, Vec<Step>) = (vec![], vec![]);
        let mut invoked_at = 0;
        while store.state.revision < last {
            let at = store.state.revision;
            budget.steps += 1;
            if budget.record_visit_and_is_spent(at, watchdog) {
                return Err(budget.give_up(at, furthest));
            }
            let revision = at + 1;
            let outcome = match self.claims.get(&revision) {
                None if self.out_of_model.claims.contains_key(&revision) => {
                    store.state.revision = revision;
                    self.check_reads(revision, &store)
                }
                Some(&claim) => {
                    invoked_at = self.ops[claim].invoked_at;
                    self.apply_claim(revision, claim, &mut store)
                        .and_then(|()| self.check_reads(revision, &store))
                }
                None => {
                    let candidates = self.classes.len() + store.state.keys.len();
                    budget.candidates += candidates;
                    budget.meter.add_steps(candidates);
                    let mut choices = self.choices(revision, &store, invoked_at);
                    match order {
                        Order::ByInvocation => choices.dyn_sort_by_key(|choice| {
                            (
                                choice.invoked_at < invoked_at,
                                choice.invoked_at.abs_diff(invoked_at),
                            )
                        }),
                        Order::LatestFirst => {
                            choices.dyn_sort_by_key(|choice| std::cmp::Reverse(choice.invoked_at))
                        }
                        Order::Needed => choices.sort_by_cached_key(|choice| {
                            let next = self.apply_choice(choice, revision, &store);
                            let wanting = |next: SearchState| {
                                lookahead.map_or(0, |f| f.unsatisfied_keys(&next.state))
                            };
                            (
                                next.map_or(usize::MAX, wanting),
                                choice.invoked_at < invoked_at,
                                choice.invoked_at.abs_diff(invoked_at),
                            )
                        }),
                        Order::Shuffled(_) => rng.shuffle(&mut choices),
                    }
                    let bytes = store.bytes() + choices.len() * size_of::<Choice>();
                    budget.path_bytes += bytes;
                    let choices = choices.into_iter();
                    forks.push(Fork {
                        before: store.clone(),
                        choices,
                        bytes,
                        first_failure: None,
                        dead: true,
                        advanced: false,
                    });
                    Ok(())
                }
            };
            let is_fork = forks
                .last()
                .is_some_and(|fork| fork.before.state.revision == at);
            match outcome {
                Ok(()) if !is_fork => continue,
                Ok(()) => {}
                Err(wrong) => record_dead_end(&mut furthest, revision, Some(wrong), &path),
            }
            // Take the next viable candidate of the last fork that still has one.
            loop {
                let Some(fork) = forks.last_mut() else {
                    let Furthest {
                        end,
                        paths,
                        path_count,
                        ..
                    } = furthest.expect("a failed search must record where it got stuck");
                    return Err(CheckFailure::Invalid(Box::new(Contradiction {
                        paths,
                        path_count,
                        ..self.explain_dead_end(end)
                    })));
                };
                path.truncate(forks_before(&path, fork.before.state.revision));
                let revision = fork.before.state.revision + 1;
                let Some(choice) = fork.choices.next() else {
                    let ended = forks
                        .pop()
                        .expect("the backtracking stack must not be empty");
                    let wrong = ended
                        .first_failure
                        .or_else(|| ended.dead.then_some(DeadEnd::Unexplained(revision)));
                    budget.path_bytes -= ended.bytes;
                    record_dead_end(
                        &mut furthest,
                        revision,
                        wrong.filter(|_| !ended.advanced),
                        &path,
                    );
                    continue;
                };
                if budget.record_visit_and_is_spent(revision - 1, watchdog) {
                    return Err(budget.give_up(revision - 1, furthest));
                }
                let Some(next) = self.apply_choice(&choice, revision, &fork.before) else {
                    continue;
                };
                match self.check_reads(revision, &next) {
                    Ok(())
                        if lookahead.is_some_and(|f| !self.can_satisfy_later_reads(f, &next)) => {}
                    Ok(()) if tried.contains(&next) => fork.dead = false,
                    Ok(()) => {
                        fork.advanced = true;
                        budget.bytes += 2 * next.bytes();
                        budget.choices += 1;
                        tried.insert(next.clone());
                        path.push(Step {
                            revision,
                            op: choice.op,
                            invoked_at: choice.invoked_at,
                        });
                        (store, invoked_at) = (next, choice.invoked_at);
                        break;
                    }
                    // The last consistent store is the one before this gap.
                    Err(DeadEnd::Wrong {
                        kind,
                        culprit,
                        revision,
                        expected,
                        ..
                    }) => {
                        _ = fork.first_failure.get_or_insert(DeadEnd::Wrong {
                            kind,
                            culprit,
                            revision,
                            expected,
                            until: revision - 1,
                        });
                    }
                    Err(why) => _ = fork.first_failure.get_or_insert(why),
                }
            }
        }
        Ok(path)
    }

    /// Applies `ops[claim]`, the successful write that created `revision`, and checks its response.
    fn apply_claim(
        &self,
        revision: u64,
        claim: usize,
        store: &mut SearchState,
    ) -> Result<(), DeadEnd> {
        let op = &self.ops[claim];
        let expected = store.state.apply(&self.mask_unseen(&op.ask));
        let output = op
            .output()
            .expect("an acknowledged write must have a response");
        if agrees(&expected, output) && store.state.revision == revision {
            Ok(())
        } else {
            Err(DeadEnd::Wrong {
                kind: "wrong-answer",
                culprit: claim,
                revision,
                expected,
                until: revision - 1,
            })
        }
    }

    /// Returns the candidates that may fill the gap at `revision`.
    fn choices(&self, revision: u64, store: &SearchState, last_invoked_at: usize) -> Vec<Choice> {
        if let Some(&op) = self.pinned.get(&revision) {
            let choice = Choice {
                op: Some(op),
                class: None,
                invoked_at: self.ops[op].invoked_at,
            };
            return if self.may_write(op, revision) {
                vec![choice]
            } else {
                vec![]
            };
        }
        let unused = self
            .classes
            .iter()
            .enumerate()
            .filter_map(|(class, members)| {
                let left = &members[store
                    .used
                    .get(&class)
                    .copied()
                    .unwrap_or(0)
                    .min(members.len())..];
                let op = *left.first()?;
                // Members of a class are interchangeable, so rank the class by its best member.
                let nearest =
                    left.iter()
                        .map(|i| self.ops[*i].invoked_at)
                        .min_by_key(|invoked_at| {
                            (
                                *invoked_at < last_invoked_at,
                                invoked_at.abs_diff(last_invoked_at),
                            )
                        })?;
                self.may_write(op, revision).then_some(Choice {
                    op: Some(op),
                    class: Some(class),
                    invoked_at: nearest,
                })
            });
        let mut choices: Vec<Choice> = unused.collect();
        let first_seen = self
            .seen_by
            .range(revision..)
            .next()
            .map_or(usize::MAX, |(_, end)| *end);
        if store.used.get(&EXTERNAL_CLASS).copied().unwrap_or(0) < self.out_of_model.max_unclaimed
            && self.out_of_model.first_invoked_at < first_seen
        {
            choices.push(Choice {
                op: None,
                class: Some(EXTERNAL_CLASS),
                invoked_at: last_invoked_at,
            });
        }
        choices
    }

    /// Returns the state after `choice` fills the gap, or `None` if the write has no effect.
    fn apply_choice(
        &self,
        choice: &Choice,
        revision: u64,
        store: &SearchState,
    ) -> Option<SearchState> {
        let mut next = store.clone();
        match choice.op {
            None => next.state.revision = revision,
            Some(op) => {
                next.state.apply(&self.mask_unseen(&self.ops[op].ask));
                // The revision of an unseen value was not observed either. Clear it so that
                // equivalent states compare equal.
                next.state
                    .keys
                    .values_mut()
                    .filter(|(value, _)| &**value == UNSEEN)
                    .for_each(|(_, revision)| *revision = 0);
            }
        }
        if let Some(class) = choice.class {
            *next.used.entry(class).or_default() += 1;
        }
        (next.state.revision == revision).then_some(next)
    }

    /// Returns false if the later reads certainly cannot be satisfied from `store`.
    fn can_satisfy_later_reads(&self, lookahead: &Lookahead<'_>, store: &SearchState) -> bool {
        let reach = OnceCell::new();
        let reach = || reach.get_or_init(|| self.conditions.reach(store));
        let may_leave = |key: &str, revision: u64, leaves: Expected<'_>| {
            let changes = self.may_change.get(key).into_iter().flatten();
            changes.into_iter().any(|change| {
                leaves.matches(change.value)
                    && self.may_change_at(change, revision, (lookahead, store), reach)
            })
        };
        lookahead.allows(&store.state, self.width, may_leave)
            && self.required_writes_feasible(lookahead, store, reach())
    }
}
