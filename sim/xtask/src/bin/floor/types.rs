//! openraft's type configuration.

use std::fmt;

openraft::declare_raft_types!(
    pub Types:
        D = Put,
        R = (),
        Node = openraft::EmptyNode,
        LeaderId = openraft::vote::leader_id_std::LeaderId<u64, u64>,
);

/// The only command.
#[derive(Clone, Debug)]
pub struct Put {
    pub key: String,
    pub value: String,
}

impl fmt::Display for Put {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "put {} = {}", self.key, self.value)
    }
}
