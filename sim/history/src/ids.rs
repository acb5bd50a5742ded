//! Identifiers of nodes, clients and operations. They display as `n1`, `c3` and `op7`.

use serde::{Deserialize, Serialize};
use std::fmt;

macro_rules! id {
    ($(#[$doc:meta])* $name:ident, $int:ty, $prefix:literal) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(pub $int);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!($prefix, "{}"), self.0)
            }
        }
    };
}

id!(
    /// The id of a node in the cluster under test, starting at 1.
    NodeId,
    u32,
    "n"
);
id!(
    /// The id of a client, starting at 1.
    ClientId,
    u32,
    "c"
);
id!(
    /// The id of an operation, unique within its history. Ids start at 1 and follow invocation
    /// order.
    OpId,
    u64,
    "op"
);

impl NodeId {
    /// The target of a client whose operation cannot be attributed to one node.
    pub const NONE: NodeId = NodeId(0);
}
