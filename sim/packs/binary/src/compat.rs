//! Deprecated names from earlier releases.

use crate::nodes::BinaryNodes;
use squall_collections::internal::Collect;
use squall_history::{Dependency, Event, NodeId};
use squall_run::{BoxFuture, EventInfo, NodeContext, Nodes, ServiceEvents, with_reported_events};
use squall_scenario::BinarySystem;
use std::{collections::BTreeMap, net::SocketAddr, sync::Arc};

#[deprecated(note = "pass the nodes to `squall_run::System::new`, or use the trait `Nodes`")]
#[doc(hidden)]
impl BinaryNodes {
    pub fn binary_system(&self) -> Arc<BinarySystem> {
        Arc::new(self.limits.clone())
    }

    pub fn has_leaders(&self) -> bool {
        self.profile().capabilities.leaders
    }

    pub fn has_tuning(&self) -> bool {
        self.profile().capabilities.tuning
    }

    pub fn events(&self) -> impl Iterator<Item = EventInfo> {
        let all = self.reported_events().into_iter();
        let custom = all.filter(|event| matches!(event, Event::Own(_)));
        custom.map(|event| EventInfo {
            event,
            never: |_| None,
        })
    }

    pub fn service_events(&self, of_clients: Box<dyn ServiceEvents>) -> Box<dyn ServiceEvents> {
        with_reported_events(self.reported_events(), of_clients)
    }

    pub fn environment(&self) -> BTreeMap<String, String> {
        let all = self.dependencies().into_iter();
        all.map(Dependency::into_stored).collect_map()
    }

    pub fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Nodes::boot(self, node)
    }

    pub fn set_client_ports(&self, members: &mut BTreeMap<NodeId, SocketAddr>) {
        self.use_client_ports(members);
    }
}
