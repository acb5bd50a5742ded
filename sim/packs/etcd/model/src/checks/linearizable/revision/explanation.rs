//! Explains a linearizability violation: the states that the store could have been in, and why no
//! pending call accounts for the response.

use super::{
    super::store::{State, Store, modified},
    BRIEF_SEARCH_MAX_OPS, Contradiction, Step,
    engine::Engine,
    state::SearchState,
};
use crate::checks::out_of_model::OutOfModel;
use crate::ops::{Answer, Changes as _, CompletedOp, Op, OpEnd, OpId, Output};
use squall_collections::{Collect, Lookup};
use squall_linear::Model;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of store states in an explanation.
const STATES_MAX: usize = 5;

/// The maximum number of keys, and the maximum number of pending calls, to show for one store
/// state.
const MAX_ITEMS: usize = 12;

/// The explanation of a linearizability violation.
#[derive(Debug, Default)]
pub(in super::super) struct Explanation {
    /// The possible states of the store, restricted to the keys of the failing call.
    pub(in super::super) states: Vec<String>,
    /// The total number of possible states, including those not shown.
    pub(in super::super) states_in_all: usize,
    /// The calls that overlapped the failing call and may have written.
    pub(in super::super) open: Vec<OpId>,
    /// For each state, the reason that no pending call explains the response.
    pub(in super::super) why: Vec<String>,
}

/// Builds the explanation of `conflict`.
pub(in super::super) fn explanation(
    ops: &[CompletedOp],
    out_of_model: &OutOfModel,
    conflict: &Contradiction,
) -> Explanation {
    let culprit = &ops[conflict.culprit];
    let was_open = |(i, op): &(usize, &CompletedOp)| {
        let meets = op.invoked_at < culprit.ended_at && op.ended_at > culprit.invoked_at;
        *i != conflict.culprit && meets && op.ask.may_write() && !matches!(op.end, OpEnd::Fail(_))
    };
    let open: Vec<usize> = ops
        .iter()
        .enumerate()
        .filter(was_open)
        .map(|(i, _)| i)
        .collect();
    let mut explanation = Explanation {
        open: open.iter().map(|i| ops[*i].id).collect(),
        states_in_all: conflict.path_count,
        ..Explanation::default()
    };
    if conflict.paths.is_empty() {
        // There was no replay, because two responses contradict each other in any state.
        let or_later = if matches!(conflict.witness.kind, "stale-read" | "write-in-the-past") {
            " or later"
        } else {
            ""
        };
        (explanation.states, explanation.states_in_all) =
            (vec![format!("revision {}{or_later}", conflict.until)], 1);
        return explanation;
    }
    let claim = |(i, op): (usize, &CompletedOp)| {
        let position = op.position?;
        modified(&op.ask, op.output()?).then_some((position, i))
    };
    let explainer = Explainer {
        ops,
        conflict,
        claims: ops.iter().enumerate().filter_map(claim).collect(),
        engine: if ops.len() > BRIEF_SEARCH_MAX_OPS {
            None
        } else {
            Engine::new(ops, out_of_model).ok()
        },
    };
    let mut seen: BTreeSet<String> = BTreeSet::new();
    for path in &conflict.paths {
        let store = explainer.store(path);
        let shown = explainer.show(&store);
        if seen.insert(shown.clone()) {
            explanation
                .why
                .push(explainer.explain_state(path, &store, &shown, &open));
            explanation.states.push(shown);
        }
        if explanation.states.len() == STATES_MAX {
            break;
        }
    }
    // Count paths that lead to the same displayed state only once.
    if conflict.paths.len() == conflict.path_count && seen.len() < STATES_MAX {
        explanation.states_in_all = seen.len();
    }
    explanation
}

struct Explainer<'o> {
    ops: &'o [CompletedOp],
    conflict: &'o Contradiction,
    claims: Lookup<u64, usize>,
    engine: Option<Engine<'o>>,
}

impl Explainer<'_> {
    /// Replays `path` and returns the resulting store.
    fn store(&self, path: &[Step]) -> State {
        let filled: Lookup<u64, usize> = path
            .iter()
            .filter_map(|step| Some((step.revision, step.op?)))
            .collect();
        let mut state = State::default();
        for revision in 2..=self.conflict.until {
            if let Some(i) = self.claims.get(&revision).or_else(|| filled.get(&revision)) {
                state.apply(&self.ops[*i].ask);
            }
            // An external revision changes none of the modelled keys.
            state.revision = revision;
        }
        state
    }

    /// Returns the keys that are relevant to the call whose response cannot be explained.
    fn keys(&self, store: &State) -> BTreeSet<String> {
        let culprit = &self.ops[self.conflict.culprit];
        let (Op::Range { prefix, .. }, Some(Output::Ranged { kvs })) =
            (&culprit.ask, culprit.output())
        else {
            return culprit.ask.keys().into_iter().map(str::to_string).collect();
        };
        // For a range read, show only the keys whose result differs from the store.
        let held: BTreeMap<String, String> = store
            .range(prefix)
            .into_iter()
            .map(|kv| (kv.key, kv.value))
            .collect_map();
        let shown: BTreeMap<String, String> = kvs
            .iter()
            .map(|kv| (kv.key.clone(), kv.value.clone()))
            .collect_map();
        let all: BTreeSet<&String> = held.keys().chain(shown.keys()).collect_set();
        let differing: BTreeSet<String> = all
            .iter()
            .filter(|key| held.get(**key) != shown.get(**key))
            .map(|key| (*key).clone())
            .collect_set();
        if differing.is_empty() {
            all.into_iter().cloned().collect()
        } else {
            differing
        }
    }

    fn show(&self, store: &State) -> String {
        let keys = self.keys(store);
        let held = |key: &String| match store.keys.get(key.as_str()) {
            Some((value, written)) => format!("{key} = {value} (written at revision {written})"),
            None => format!("no {key}"),
        };
        let some: Vec<String> = keys.iter().take(MAX_ITEMS).map(held).collect();
        let more = if keys.len() > MAX_ITEMS {
            format!(", and {} more keys", keys.len() - MAX_ITEMS)
        } else {
            String::new()
        };
        format!(
            "revision {}: {}{more}",
            self.conflict.until,
            some.join(", ")
        )
    }

    /// Describes why none of the pending calls explains the response, starting from `store`.
    fn explain_state(&self, path: &[Step], store: &State, shown: &str, open: &[usize]) -> String {
        let culprit = &self.ops[self.conflict.culprit];
        let keys = self.keys(store);
        // Any pending write is a candidate for an unexplained revision, whatever its keys.
        let any = self.conflict.witness.kind == "unexplained-revision";
        let touches =
            |i: &&usize| any || self.ops[**i].changes().iter().any(|c| keys.contains(c.key));
        let relevant: Vec<usize> = open.iter().filter(touches).copied().collect();
        let others = open.len() - relevant.len();
        let taken: Lookup<usize, u64> = path
            .iter()
            .filter_map(|step| Some((step.op?, step.revision)))
            .collect();
        let (happened, relevant): (Vec<usize>, Vec<usize>) =
            relevant.into_iter().partition(|i| taken.contains_key(i));
        // List the most recently invoked calls first, since they are the most likely to matter.
        let mut texts: Vec<String> = relevant
            .iter()
            .rev()
            .take(MAX_ITEMS)
            .map(|i| self.explain_pending(*i, store))
            .collect();
        let more = relevant.len().saturating_sub(MAX_ITEMS);
        texts.extend((more > 0).then(|| format!("and {more} more")));
        if let Some(last) = happened.iter().filter_map(|i| taken.get(i)).max() {
            texts.push(format!(
                "{} write(s) of unknown outcome took effect, the last at revision {last}",
                happened.len()
            ));
        }
        let keys = Vec::from_iter(keys).join(", ");
        texts.extend(match others {
            0 => None,
            1 => Some(format!(
                "one other pending operation does not change {keys}"
            )),
            _ => Some(format!(
                "{others} other pending operations do not change {keys}"
            )),
        });
        let rest = if texts.is_empty() {
            "no other operation was pending".to_string()
        } else {
            texts.join("; ")
        };
        let response = culprit.output().map(|output| Answer {
            output: output.clone(),
            position: culprit.position,
        });
        let call = Store.show_call(&culprit.ask, response.as_ref());
        let direct = if any {
            "was observed, but no write leads to it"
        } else {
            "cannot happen"
        };
        format!("at {shown}: `{call}` {direct}; {rest}")
    }

    /// Describes why the pending call `ops[i]` cannot create the next revision.
    fn explain_pending(&self, i: usize, store: &State) -> String {
        let (op, next) = (&self.ops[i], self.conflict.until + 1);
        let call = format!("{} `{}`", op.id, op.ask);
        if let (Some(revision), Some(_)) = (op.position, op.output()) {
            return match revision {
                _ if self.claims.get(&revision) != Some(&i) => format!("{call} reported no change"),
                _ if revision < next => format!("{call} took effect at revision {revision}"),
                _ => format!("{call} returned revision {revision}"),
            };
        }
        let call = format!("{call}?");
        if let Some((pinned, _)) = self
            .engine
            .as_ref()
            .and_then(|engine| engine.pinned.iter().find(|(_, other)| **other == i))
        {
            return format!("{call} took effect at revision {pinned}, according to a read");
        }
        let mut after = store.clone();
        after.apply(&op.ask);
        if after.revision == store.revision {
            return format!("{call} changes nothing");
        }
        if let Some(claim) = self.claims.get(&next) {
            return format!(
                "{call} cannot have created revision {next}, because {} did",
                self.ops[*claim].id
            );
        }
        if let Some(engine) = &self.engine {
            if engine.out_of_model.claims.contains_key(&next) {
                return format!(
                    "{call} cannot have created revision {next}, which changed other keys"
                );
            }
            let first_seen = engine
                .seen_by
                .range(next..)
                .next()
                .map_or(usize::MAX, |(_, end)| *end);
            if op.invoked_at >= first_seen {
                return format!("{call} was invoked after revision {next} had been observed");
            }
            if !engine.may_write(i, next) {
                return format!("{call} is ruled out, because later reads would have seen it");
            }
            if let Err(wrong) = engine.check_reads(next, &SearchState::of(after)) {
                return format!(
                    "after {call}, {}",
                    engine.explain_dead_end(wrong).witness.summary
                );
            }
        }
        format!("{call} may have created revision {next}, but that does not explain the response")
    }
}
