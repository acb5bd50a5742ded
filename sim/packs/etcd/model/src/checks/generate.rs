//! Generates synthetic histories for benchmarking and testing checkers.
//!
//! Several clients use one correct store, and some responses are delayed or lost.

use crate::checks::linearizable::StoreState;
use crate::ops::{ClientId, Entry, EntryKind, Op, OpId, Output, SeededStream, SimTime, stream};

/// The parameters of a generated history.
#[derive(Clone, Copy, Debug)]
pub struct HistorySpec {
    /// The number of operations.
    pub ops: u64,
    /// The number of concurrent clients.
    pub clients: u64,
    /// The number of keys.
    pub keys: u64,
    /// The number of operations per thousand whose outcome is unknown. A quarter of these
    /// operations take effect at once, a quarter take effect after a delay, and the rest never do.
    pub unknown_per_mille: u64,
    /// The number of operations per thousand that read all keys.
    pub ranges_per_mille: u64,
    /// The random seed.
    pub seed: u64,
}

enum ClientState {
    Idle,
    /// The request was sent but has not been applied yet.
    Invoked(u64, Op),
    /// The request was applied, and its response is pending.
    Applied(u64, Output, u64),
}

/// An iterator over the entries of a valid history with revisions.
pub struct GeneratedHistory {
    spec: HistorySpec,
    rng: SeededStream,
    store: StoreState,
    clients: Vec<ClientState>,
    late: Vec<(u64, Op)>,
    invoked: u64,
    busy: usize,
    time: u64,
    ended: bool,
    has_deletes: bool,
}

/// Returns an iterator over the history that `spec` describes.
pub fn generate(spec: HistorySpec) -> GeneratedHistory {
    GeneratedHistory {
        spec,
        rng: stream(spec.seed, "generate"),
        store: StoreState::default(),
        clients: (0..spec.clients).map(|_| ClientState::Idle).collect(),
        late: vec![],
        invoked: 0,
        busy: 0,
        time: 0,
        ended: false,
        has_deletes: true,
    }
}

impl GeneratedHistory {
    /// Makes the clients put a value where they would delete one.
    #[cfg(test)]
    pub(crate) fn without_deletes(mut self) -> GeneratedHistory {
        self.has_deletes = false;
        self
    }

    fn op(&mut self, id: u64) -> Op {
        let key = format!("k{}", self.rng.below(self.spec.keys));
        let value = format!("v{id}");
        if self.rng.below(1000) < self.spec.ranges_per_mille {
            return Op::Range {
                prefix: "k".into(),
                at: None,
            };
        }
        match self.rng.below(100) {
            0..50 => Op::Get { key },
            50..88 => Op::Put { key, value },
            88..95 => {
                // Half of the swaps expect the current value.
                let held = self
                    .store
                    .keys
                    .get(key.as_str())
                    .map(|(value, _)| value.to_string());
                let expect = if self.rng.ratio(1, 2) {
                    held
                } else {
                    Some(format!("v{}", self.rng.below(id.max(1))))
                };
                Op::Cas { key, expect, value }
            }
            _ if self.has_deletes => Op::Delete { key },
            _ => Op::Put { key, value },
        }
    }
}

impl Iterator for GeneratedHistory {
    type Item = Entry;

    fn next(&mut self) -> Option<Entry> {
        if self.ended {
            return None;
        }
        loop {
            if self.invoked == self.spec.ops && self.busy == 0 {
                self.ended = true;
                return Some(Entry {
                    t: SimTime(self.time),
                    what: EntryKind::End,
                });
            }
            if !self.late.is_empty() && self.rng.ratio(1, 64) {
                let at = self.rng.below(self.late.len() as u64) as usize;
                let (_, op) = self.late.swap_remove(at);
                self.store.apply(&op);
            }
            let client = self.rng.below(self.spec.clients) as usize;
            self.time += 1_000 + self.rng.below(1_000_000);
            let t = SimTime(self.time);
            match std::mem::replace(&mut self.clients[client], ClientState::Idle) {
                ClientState::Idle if self.invoked == self.spec.ops => {}
                ClientState::Idle => {
                    self.invoked += 1;
                    self.busy += 1;
                    let id = self.invoked;
                    let request = self.op(id);
                    self.clients[client] = ClientState::Invoked(id, request.clone());
                    return Some(Entry {
                        t,
                        what: EntryKind::Invoke {
                            client: ClientId(client as u32 + 1),
                            op: OpId(id),
                            ask: request,
                        },
                    });
                }
                ClientState::Invoked(id, op)
                    if self.rng.below(1000) < self.spec.unknown_per_mille =>
                {
                    self.busy -= 1;
                    match self.rng.below(4) {
                        0 => _ = self.store.apply(&op),
                        1 => self.late.push((id, op)),
                        _ => {}
                    }
                    return Some(Entry {
                        t,
                        what: EntryKind::Info {
                            op: OpId(id),
                            why: "timeout".into(),
                        },
                    });
                }
                ClientState::Invoked(id, op) => {
                    let output = self.store.apply(&op);
                    self.clients[client] = ClientState::Applied(id, output, self.store.revision);
                }
                ClientState::Applied(id, output, revision) => {
                    self.busy -= 1;
                    return Some(Entry {
                        t,
                        what: EntryKind::Ok {
                            op: OpId(id),
                            output,
                            position: Some(revision),
                        },
                    });
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        checks::{ALL, Verdict},
        ops::untyped,
    };
    use squall_history::View;
    use squall_judge::check_all;

    #[test]
    fn generated_history_is_valid_until_corrupted() {
        for (seed, unknown) in [(1, 0), (2, 10), (3, 100), (4, 300)] {
            let spec = HistorySpec {
                ops: 3_000,
                clients: 10,
                keys: 16,
                unknown_per_mille: unknown,
                ranges_per_mille: 10,
                seed,
            };
            let mut history: Vec<Entry> = generate(spec).collect();
            let check = |history: &[Entry]| {
                check_all(
                    &View::new(&untyped(history)),
                    &["linearizable".to_string()],
                    ALL,
                )
                .remove(0)
                .1
            };
            assert_eq!(check(&history), Verdict::Valid, "{spec:?}");
            let gets = history.iter_mut().filter_map(|e| match &mut e.what {
                EntryKind::Ok {
                    output: Output::Got { value: Some(value) },
                    ..
                } => Some(value),
                _ => None,
            });
            *gets.last().unwrap() = "v0".into();
            assert!(matches!(check(&history), Verdict::Invalid(_)), "{spec:?}");
        }
    }
}
