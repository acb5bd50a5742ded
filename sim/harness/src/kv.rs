//! Ready-made operations, workloads and a model for key-value stores. See [`Harness::kv`].

use crate::{harness::Harness, operation::Operation};
use serde::{Deserialize, Serialize};
use squall_history::SeededStream as Rng;

/// An operation on one key. The generated keys and values are short alphanumeric strings.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Op {
    /// Reads a key. The reply is [`Reply::Value`].
    Get {
        /// The key to read.
        key: String,
    },
    /// Sets a key. The reply is [`Reply::Done`].
    Put {
        /// The key to set.
        key: String,
        /// The new value.
        value: String,
    },
    /// Removes a key if it exists. The reply is [`Reply::Done`].
    Delete {
        /// The key to remove.
        key: String,
    },
    /// Sets a key if it has the expected value (compare-and-swap). The reply is
    /// [`Reply::Swapped`].
    Cas {
        /// The key to set.
        key: String,
        /// The value that the key must have.
        expected: String,
        /// The new value.
        value: String,
    },
}

/// The response to an [`Op`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reply {
    /// The value that a get read, or `None` if the key does not exist.
    Value(Option<String>),
    /// A put or delete succeeded.
    Done,
    /// Whether a compare-and-swap found the expected value and replaced it.
    Swapped(bool),
}

impl Op {
    /// Returns the key that the operation accesses.
    pub fn key(&self) -> &str {
        let (Op::Get { key } | Op::Put { key, .. } | Op::Delete { key } | Op::Cas { key, .. }) =
            self;
        key
    }
}

impl Operation for Op {
    fn is_read(&self) -> bool {
        matches!(self, Op::Get { .. })
    }

    fn object(&self) -> Option<String> {
        Some(self.key().to_string())
    }

    fn final_read(&self) -> Option<Op> {
        Some(Op::Get {
            key: self.key().to_string(),
        })
    }
}

/// The [specification](Harness::specification) of one key, whose state is its value.
///
/// Returns the state after `op`, or `None` if `reply` is impossible. `reply` is `None` if the
/// outcome is unknown.
///
/// ```
/// # use squall_harness as squall;
/// use squall::kv::{Op, Reply, step};
///
/// let get = Op::Get { key: "k1".into() };
/// assert_eq!(step(&None, &get, Some(&Reply::Value(None))), Some(None));
/// assert_eq!(step(&None, &get, Some(&Reply::Value(Some("7".into())))), None);
/// ```
pub fn step(state: &Option<String>, op: &Op, reply: Option<&Reply>) -> Option<Option<String>> {
    let (next, correct) = match op {
        Op::Get { .. } => (state.clone(), Reply::Value(state.clone())),
        Op::Put { value, .. } => (Some(value.clone()), Reply::Done),
        Op::Delete { .. } => (None, Reply::Done),
        Op::Cas {
            expected, value, ..
        } if state.as_ref() == Some(expected) => (Some(value.clone()), Reply::Swapped(true)),
        Op::Cas { .. } => (state.clone(), Reply::Swapped(false)),
    };
    reply.is_none_or(|reply| *reply == correct).then_some(next)
}

fn random_key(rng: &mut Rng) -> String {
    format!("k{}", rng.in_range(1..=3))
}

/// Generates gets and puts. Values are almost always unique, which exposes most stale reads.
fn get_put(rng: &mut Rng) -> Op {
    let key = random_key(rng);
    if rng.ratio(1, 2) {
        Op::Get { key }
    } else {
        Op::Put {
            key,
            value: rng.below(1_000_000).to_string(),
        }
    }
}

/// Generates a get, put, delete or compare-and-swap. It uses only five distinct values, so that
/// compare-and-swap often succeeds.
fn all_ops(rng: &mut Rng) -> Op {
    let key = random_key(rng);
    let [expected, value] = [(); 2].map(|()| rng.in_range(1..=5).to_string());
    match rng.below(10) {
        0..4 => Op::Get { key },
        4..6 => Op::Put { key, value },
        6..9 => Op::Cas {
            key,
            expected,
            value,
        },
        _ => Op::Delete { key },
    }
}

impl Harness<Op, Reply> {
    /// Creates a harness that checks a key-value store for linearizability. Add a
    /// [service](Self::service) and a [client](Self::client_fn) for [`Op`].
    ///
    /// It has two workloads on three keys: `get-put`, and `all-ops`, which also deletes and
    /// compares-and-swaps. A client needs to support only the operations of the workloads that its
    /// scenarios use. See the [crate documentation](crate) for an example.
    pub fn kv(name: &str) -> Self {
        Harness::new(name)
            .about("a key-value store")
            .workload("get-put", "gets and puts on three keys", get_put)
            .workload(
                "all-ops",
                "gets, puts, deletes and compare-and-swaps on three keys",
                all_ops,
            )
            .specification(None, step)
    }
}
