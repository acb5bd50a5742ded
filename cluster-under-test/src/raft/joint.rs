//! Makes every change of voters pass through a joint configuration (section 6 of the Raft paper).
//!
//! openraft skips that step if it can prove that the old and the new quorums intersect. The `raft`
//! checker requires it.

use crate::member::PeerUrls;
use openraft::{
    ChangeMembers,
    errors::MembershipError,
    membership::{RaftMembershipEdit, RaftMembershipEditOps},
};
use squall_collections::Collect;
use std::{convert::Infallible, fmt};

type Membership = openraft::Membership<u64, PeerUrls>;

/// A change of the membership. If it leads to other voters, it stops at the joint configuration.
#[derive(Debug)]
pub struct JointStep(ChangeMembers<u64, PeerUrls>);

impl From<ChangeMembers<u64, PeerUrls>> for JointStep {
    fn from(change: ChangeMembers<u64, PeerUrls>) -> JointStep {
        JointStep(change)
    }
}

impl fmt::Display for JointStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl RaftMembershipEdit<Membership> for JointStep {
    type Error = Infallible;

    fn apply(
        self,
        current: &Membership,
        retain: bool,
    ) -> Result<Membership, MembershipError<u64, Infallible>> {
        let goal = self.0.apply(current, retain)?;
        let sets = current.get_joint_config();
        match (sets.last(), &goal.get_joint_config()[..]) {
            (Some(old), [new]) if !sets.contains(new) => {
                let nodes = current
                    .nodes()
                    .filter(|it| old.contains(it.0))
                    .chain(goal.nodes());
                let nodes = nodes.map(|(id, node)| (*id, node.clone())).collect_map();
                Ok(Membership::new(vec![old.clone(), new.clone()], nodes)?)
            }
            _ => Ok(goal),
        }
    }
}

impl RaftMembershipEditOps<Membership> for JointStep {
    fn add_learner(id: u64, node: PeerUrls) -> JointStep {
        JointStep(ChangeMembers::AddNodes([(id, node)].into()))
    }
}
