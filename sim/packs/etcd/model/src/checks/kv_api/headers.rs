//! Checks the revision, term and ids in response headers.

use super::{
    Checked,
    context::{Call, Context, Highest, compaction, is_linearizable, kv_revision},
    violation,
};
use crate::ops::{CompletedOp, NodeId, OpId, kv::Header};
use squall_collections::Lookup;

/// An operation, the node that responded to it, and the header of the response.
type Received<'h> = (&'h CompletedOp, Option<NodeId>, Header);

pub(super) fn check<'h>(context: &Context<'h>) -> Checked {
    check_revisions(context)?;
    check_compactions(context)?;
    let header = |call: &Call<'h>| Some((call.op, call.node, call.response?.header));
    let headers: Vec<Received<'h>> = context.calls.iter().filter_map(header).collect();
    check_ids(context, &headers)?;
    check_terms(context, &headers)
}

/// Checks that revisions follow real time.
fn check_revisions(context: &Context<'_>) -> Checked {
    for op in context.ops.iter().filter(|op| is_linearizable(op)) {
        if let (Some(revision), Some((floor, by))) = (kv_revision(op), context.revision_before(op))
            && revision < floor
        {
            let problem = format!(
                "was served at revision {revision}, but {by} had already returned revision {floor}"
            );
            return Err(violation("stale-revision", op, &[by], &problem));
        }
    }
    for call in &context.calls {
        let Some(response) = call.response else {
            continue;
        };
        let (op, revision) = (call.op, response.header.revision);
        if revision < 1 {
            let problem =
                format!("has header revision {revision}, but a store starts at revision 1");
            return Err(violation("wrong-header", op, &[], &problem));
        }
        if let Some((floor, by)) = context.revision_before(op)
            && revision == floor
            && response.created_revision(call.request)
        {
            let problem = format!(
                "wrote at revision {revision}, but {by} had already returned that revision"
            );
            return Err(violation("stale-revision", op, &[by], &problem));
        }
    }
    Ok(())
}

/// Checks that no revision is compacted twice.
fn check_compactions(context: &Context<'_>) -> Checked {
    let mut seen: Lookup<i64, OpId> = Lookup::default();
    for op in context.ops {
        if let Some(revision) = compaction(op)
            && let Some(by) = seen.insert(revision, op.id)
        {
            let problem = format!("compacted revision {revision}, but so did {by}");
            return Err(violation("not-rejected", op, &[by], &problem));
        }
    }
    Ok(())
}

/// Checks that there is one cluster id, and that each member id belongs to one node.
fn check_ids(context: &Context<'_>, headers: &[Received<'_>]) -> Checked {
    let mut nodes: Lookup<u64, (NodeId, OpId)> = Lookup::default();
    for (op, node, header) in headers {
        let wrong = |others: &[OpId], problem: String| -> Checked {
            Err(violation("wrong-header", op, others, &problem))
        };
        let (first, _, expected) = &headers[0];
        let Header {
            cluster_id,
            member_id,
            ..
        } = *header;
        if cluster_id == 0 || member_id == 0 {
            return wrong(
                &[],
                format!(
                    "has cluster id {cluster_id:x} and member id {member_id:x}, but both ids \
                     must be nonzero"
                ),
            );
        }
        if cluster_id != expected.cluster_id {
            return wrong(
                &[first.id],
                format!(
                    "has cluster id {cluster_id:x}, but {} has {:x}",
                    first.id, expected.cluster_id
                ),
            );
        }
        let Some(node) = node else { continue };
        // The member ids of the built-in cluster are the numbers of its nodes.
        if context.is_built_in() && member_id != u64::from(node.0) {
            let problem = format!("has member id {member_id:x}, but it was sent to {node}");
            return wrong(&[], problem).map_err(|witness| witness.with_nodes([*node]).into());
        }
        let (other, by) = *nodes.entry(member_id).or_insert((*node, op.id));
        if other != *node {
            let problem =
                format!("got member id {member_id:x} from {node}, but {by} got it from {other}");
            return wrong(&[by], problem)
                .map_err(|witness| witness.with_nodes([*node, other]).into());
        }
    }
    Ok(())
}

/// Checks terms against those that the nodes reported. It applies only to the built-in cluster,
/// because etcd's headers can have an old term after a restart or a snapshot.
fn check_terms(context: &Context<'_>, headers: &[Received<'_>]) -> Checked {
    if !context.is_built_in() || context.is_shard {
        return Ok(());
    }
    let returned = Highest::of(
        headers
            .iter()
            .map(|(op, _, header)| (op.ended_at, header.raft_term as i64, ())),
    );
    for (op, _, header) in headers {
        let term = header.raft_term as i64;
        let number = |highest: Option<(i64, ())>| highest.map_or(0, |(term, ())| term);
        let lowest = number(
            context
                .leader_terms
                .before(op.invoked_at)
                .max(returned.before(op.invoked_at)),
        );
        let highest = number(context.terms.before(op.ended_at));
        let problem = if term > highest {
            format!("has Raft term {term}, but no node had passed term {highest}")
        } else if term < lowest && is_linearizable(op) {
            format!("has Raft term {term}, but term {lowest} had a leader before it was invoked")
        } else {
            continue;
        };
        return Err(violation("wrong-header", op, &[], &problem));
    }
    Ok(())
}
