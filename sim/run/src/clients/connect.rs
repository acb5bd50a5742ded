//! Creates the clients of a simulated run.

use crate::{
    clients::following::Following,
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
    let (pack, contacts) = (pack.clone(), membership.serving().clone());
    let mut initial = membership.founders();
    initial.retain(|id| contacts.nodes.contains(id));
    let (params, standby) = (context.plan.params().clone(), context.standby.clone());
    let machine = context.machine.clone();
    let create = Arc::new(move |new: &NewClient| {
        let options = if new.is_healed { &healed } else { &options };
        let mut members = contacts.current();
        members.retain(|id, _| !new.avoided.contains(id));
        if let Some(sticky) = options.sticky {
            let turn = new.ordinal as usize - 1;
            let mut node = match sticky {
                Sticky::To(node) => node,
                Sticky::Each => initial[turn % initial.len()],
            };
            // A command has removed the node or has not added it yet, or an exam has cut it off.
            if contacts.nodes.contains(&node) && !members.contains_key(&node) {
                node = Vec::from_iter(members.keys().copied())[turn % members.len()];
            }
            members.retain(|id, _| *id == node);
        }
        pack.client(ClientContext {
            params: params.clone(),
            members,
            net: SimNet::current(),
            op_timeout: options.timeout,
            retries: options.retries.map(Number::to_u32),
            ordinal: new.ordinal,
            sink: new.sink.clone(),
        })
    });
    Arc::new(move |new: NewClient| {
        let mut client = create(&new);
        // A program that has been waiting knows only the initial deployment.
        standby.equip(
            client
                .program()
                .filter(|_| machine.directory_version() == 0),
        );
        if !machine.resolves_by_dns() {
            return client;
        }
        let create = create.clone();
        Box::new(Following::new(client, move || create(&new)))
    })
}
