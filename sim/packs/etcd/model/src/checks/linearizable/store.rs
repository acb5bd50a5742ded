//! The sequential specification of etcd's KV service: an initially empty store with revisions.
//!
//! | call | response | effect |
//! | --- | --- | --- |
//! | get k | the value of k | none |
//! | put k v | done | k holds v; new revision |
//! | cas k from e to v, k holds e | swapped | k holds v; new revision |
//! | cas k from e to v, otherwise | not swapped | none |
//! | delete k, k exists | 1 deleted | k is absent; new revision |
//! | delete k, otherwise | 0 deleted | none |
//! | range p | each key with prefix p, its value and its mod revision | none |
//! | txn | the results of one branch's steps | new revision if a step changed a key |
//!
//! A transaction compares against the store before it runs, and its reads see its earlier steps.
//!
//! The revision in a response is the store's revision after the call. For a historical read, this
//! model checks only that revision and not the keys.

use crate::ops::{Answer, KeyValue, Op, Output, TxnStep};
use squall_linear::{Model, OpKind};
use std::{collections::BTreeMap, ops::Bound, sync::Arc};

/// The store at one revision. Clones share their key and value strings.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct State {
    /// The revision of the last change, or 1 for a new store.
    pub revision: u64,
    /// Each key's value, with the revision that wrote it.
    pub keys: BTreeMap<Arc<str>, (Arc<str>, u64)>,
}

impl Default for State {
    fn default() -> State {
        State {
            revision: 1,
            keys: BTreeMap::new(),
        }
    }
}

impl State {
    /// Returns the value of `key`.
    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.keys.get(key).map(|(value, _)| &**value)
    }

    /// Returns the keys that start with `prefix`, in order.
    pub(super) fn range(&self, prefix: &str) -> Vec<KeyValue> {
        let from = self
            .keys
            .range::<str, _>((Bound::Included(prefix), Bound::Unbounded))
            .take_while(|(key, _)| key.starts_with(prefix));
        from.map(|(key, (value, revision))| KeyValue {
            key: key.to_string(),
            value: value.to_string(),
            revision: Some(*revision),
            made: None,
        })
        .collect()
    }

    /// Returns the response to a get or a range read, and `None` for an operation that may write.
    pub(super) fn read(&self, op: &Op) -> Option<Output> {
        match op {
            Op::Get { key } => Some(Output::Got {
                value: self.get(key).map(str::to_string),
            }),
            Op::Range { prefix, .. } => Some(Output::Ranged {
                kvs: self.range(prefix),
            }),
            Op::Put { .. } | Op::Cas { .. } | Op::Delete { .. } | Op::Txn { .. } => None,
            Op::DeleteRange { .. } | Op::Reads { .. } | Op::Compact { .. } | Op::Kv(_) => {
                panic!("`{op}` must be expanded or removed before it reaches the store")
            }
            Op::Once { .. }
            | Op::Watch { .. }
            | Op::Lease(_)
            | Op::Line(_)
            | Op::Member(_)
            | Op::Call(_)
            | Op::Hello { .. } => {
                panic!("`{op}` is not a key-value operation")
            }
        }
    }

    /// Applies `op` and returns the response that the specification requires.
    pub(crate) fn apply(&mut self, op: &Op) -> Output {
        let next = self.revision + 1;
        let mut changed = false;
        let output = match op {
            Op::Get { key } => Output::Got {
                value: self.get(key).map(str::to_string),
            },
            Op::Range { prefix, .. } => Output::Ranged {
                kvs: self.range(prefix),
            },
            Op::DeleteRange { .. } | Op::Reads { .. } | Op::Compact { .. } | Op::Kv(_) => {
                panic!("`{op}` must be expanded or removed before it reaches the store")
            }
            Op::Once { .. }
            | Op::Watch { .. }
            | Op::Lease(_)
            | Op::Line(_)
            | Op::Member(_)
            | Op::Call(_)
            | Op::Hello { .. } => {
                panic!("`{op}` is not a key-value operation")
            }
            Op::Put { key, value } => self.apply_step(
                &TxnStep::Put {
                    key: key.clone(),
                    value: value.clone(),
                },
                next,
                &mut changed,
            ),
            Op::Delete { key } => {
                self.apply_step(&TxnStep::Delete { key: key.clone() }, next, &mut changed)
            }
            Op::Cas { key, expect, value } => {
                let yes = self.get(key) == expect.as_deref();
                if yes {
                    self.apply_step(
                        &TxnStep::Put {
                            key: key.clone(),
                            value: value.clone(),
                        },
                        next,
                        &mut changed,
                    );
                }
                Output::Swapped { yes }
            }
            Op::Txn {
                compare,
                then,
                otherwise,
            } => {
                let succeeded = compare
                    .iter()
                    .all(|c| self.get(&c.key) == c.equals.as_deref());
                let steps = if succeeded { then } else { otherwise };
                Output::Txn {
                    succeeded,
                    results: steps
                        .iter()
                        .map(|step| self.apply_step(step, next, &mut changed))
                        .collect(),
                }
            }
        };
        if changed {
            self.revision = next;
        }
        output
    }

    fn apply_step(&mut self, step: &TxnStep, revision: u64, changed: &mut bool) -> Output {
        match step {
            TxnStep::Get { key } => Output::Got {
                value: self.get(key).map(str::to_string),
            },
            TxnStep::Put { key, value } => {
                self.keys
                    .insert(key.as_str().into(), (value.as_str().into(), revision));
                *changed = true;
                Output::Done
            }
            TxnStep::Delete { key } => {
                let gone = self.keys.remove(key.as_str()).is_some();
                *changed |= gone;
                Output::Deleted {
                    count: u64::from(gone),
                }
            }
        }
    }
}

/// Returns whether the response `actual` matches `expected`. In a range read, a key's mod revision
/// is compared only if both responses report it.
pub(super) fn agrees(expected: &Output, actual: &Output) -> bool {
    match (expected, actual) {
        (Output::Ranged { kvs: a }, Output::Ranged { kvs: b }) => {
            let same = |(a, b): (&KeyValue, &KeyValue)| {
                a.key == b.key
                    && a.value == b.value
                    && (a.revision == b.revision || a.revision.is_none() || b.revision.is_none())
            };
            a.len() == b.len() && a.iter().zip(b).all(same)
        }
        (a, b) => a == b,
    }
}

/// Returns whether `output` shows that `op` changed the store.
pub(super) fn modified(op: &Op, output: &Output) -> bool {
    match (op, output) {
        (Op::Get { .. } | Op::Range { .. }, _) => false,
        (_, Output::Swapped { yes }) => *yes,
        (_, Output::Deleted { count }) => *count > 0,
        (Op::Txn { .. }, Output::Txn { results, .. }) => results.iter().any(|r| {
            matches!(r, Output::Done) || matches!(r, Output::Deleted { count } if *count > 0)
        }),
        (Op::Put { .. } | Op::Cas { .. } | Op::Delete { .. } | Op::Txn { .. }, _) => true,
        (Op::DeleteRange { .. } | Op::Reads { .. } | Op::Compact { .. } | Op::Kv(_), _) => false,
        (
            Op::Once { .. }
            | Op::Watch { .. }
            | Op::Lease(_)
            | Op::Line(_)
            | Op::Member(_)
            | Op::Call(_)
            | Op::Hello { .. },
            _,
        ) => false,
    }
}

/// The key-value specification as a [`Model`] for the generic linearizability search. That search
/// is exact, but slow if many operations have unknown outcomes.
pub struct Store;

impl Model for Store {
    type State = State;
    type Input = Op;
    type Output = Answer;

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> State {
        State::default()
    }

    fn step(&self, state: &State, input: &Op, response: Option<&Answer>) -> Option<State> {
        let mut after = state.clone();
        let expected = after.apply(input);
        let past = matches!(input, Op::Range { at: Some(_), .. });
        let is_valid = response.is_none_or(|a| {
            (past || agrees(&expected, &a.output)) && a.position.is_none_or(|r| r == after.revision)
        });
        is_valid.then_some(after)
    }

    fn op_kind(&self, input: &Op, response: Option<&Answer>) -> OpKind {
        let changes = match response {
            None => input.may_write(),
            Some(response) => modified(input, &response.output),
        };
        if changes {
            OpKind::Changes
        } else {
            OpKind::Observes
        }
    }

    fn show_state(&self, state: &State) -> String {
        let keys: Vec<String> = state
            .keys
            .iter()
            .map(|(key, (value, _))| format!("{key} = {value}"))
            .collect();
        format!(
            "revision {}: {}",
            state.revision,
            if keys.is_empty() {
                "empty".into()
            } else {
                keys.join(", ")
            }
        )
    }

    fn show_call(&self, input: &Op, response: Option<&Answer>) -> String {
        match response {
            None => input.to_string(),
            Some(Answer {
                output,
                position: revision,
            }) => {
                format!(
                    "{input}: {output}{}",
                    revision.map_or(String::new(), |r| format!(" at revision {r}"))
                )
            }
        }
    }
}
