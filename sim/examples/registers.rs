//! The operations, the model and the workload that the example harnesses share. Their values
//! are integers. For strings, `Harness::kv` provides all three.

use serde::{Deserialize, Serialize};
use squall::{Operation, Rng};

/// The number of keys that clients use.
pub const KEYS: u64 = 4;

/// An operation that a client can invoke.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Op {
    Get { key: String },
    Put { key: String, value: u64 },
}

impl Operation for Op {
    fn is_read(&self) -> bool {
        matches!(self, Op::Get { .. })
    }

    fn object(&self) -> Option<String> {
        let (Op::Get { key } | Op::Put { key, .. }) = self;
        Some(key.clone())
    }

    fn final_read(&self) -> Option<Op> {
        let (Op::Get { key } | Op::Put { key, .. }) = self;
        Some(Op::Get { key: key.clone() })
    }
}

/// Models one key as a register. Returns the key's value after `op`, or `None` if `response` is
/// impossible in `state`. `response` is `None` if the operation's outcome is unknown.
pub fn register(
    state: &Option<u64>,
    op: &Op,
    response: Option<&Option<u64>>,
) -> Option<Option<u64>> {
    match op {
        Op::Put { value, .. } => Some(Some(*value)),
        Op::Get { .. } => response
            .is_none_or(|response| response == state)
            .then_some(*state),
    }
}

/// Generates a client's next operation.
pub fn mixed(rng: &mut Rng) -> Op {
    let key = format!("k{}", rng.in_range(1..=KEYS));
    if rng.below(2) == 0 {
        Op::Get { key }
    } else {
        Op::Put {
            key,
            value: rng.below(1_000_000_000),
        }
    }
}
