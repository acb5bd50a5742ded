//! Creates the clients of a simulated run.

use crate::{
    context::RunContext,
    membership::Membership,
    pack::{ClientContext, Connect, NewClient, Pack},
};
use squall_history::NodeId;
use squall_machine::SimNet;
use squall_scenario::{ClientOptions, Number, Sticky};
use std::sync::Arc;

/// Returns the initial nodes that clients may contact.
pub(crate) fn initial_contacts(membership: &Membership) -> Vec<NodeId> {
    let (mut nodes, contacts) = (membership.founders(), membership.contacts());
    nodes.retain(|id| contacts.contains_key(id));
    nodes
}

/// Returns a function that creates a client, and must be called on that client's host. The first
/// options apply until all faults end, and the second from then on.
pub(crate) fn connector(
    context: &RunContext,
    membership: &Membership,
    pack: &Arc<dyn Pack>,
    [options, healed]: [ClientOptions; 2],
) -> Connect {
    let (pack, hosts) = (pack.clone(), membership.contacts());
    let initial = initial_contacts(membership);
    let (params, standby) = (context.plan.params().clone(), context.standby.clone());
    Arc::new(
        move |NewClient {
                  ordinal,
                  sink,
                  is_healed,
              }| {
            let options = if is_healed { &healed } else { &options };
            let mut members = hosts.clone();
            if let Some(sticky) = options.sticky {
                let node = match sticky {
                    Sticky::To(node) => node,
                    Sticky::Each => initial[(ordinal as usize - 1) % initial.len()],
                };
                members.retain(|id, _| *id == node);
            }
            let retries = options.retries.map(Number::to_u32);
            let client = ClientContext {
                params: params.clone(),
                members,
                net: SimNet::current(),
                op_timeout: options.timeout,
                retries,
                ordinal,
                sink,
            };
            let mut client = pack.client(client);
            standby.equip(client.program());
            client
        },
    )
}
