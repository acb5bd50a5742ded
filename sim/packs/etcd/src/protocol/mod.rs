//! Version 3 of etcd's gRPC API, as the `protocol` of a system file.

mod admin;
mod api;
mod members;

use crate::{
    suite::EtcdSuite,
    transport::{EtcdTransport, simulated_client},
};
use api::Api;
use members::MemberMonitor;
use squall_env::Env;
use squall_etcd_model::ops::Op;
use squall_machine::Process;
use squall_run::{
    BoxFuture, Client, ClientContext, NodeContext, Schema, SimEnv, Suite, Transport,
    protocol::{Member, Ports, Protocol, Readiness},
};
use squall_scenario::{BinarySystem, faults::Requirement::SnapshotRequest};
use std::{sync::Arc, time::Duration};

/// The interval between status requests to a node that is starting.
const SERVING_POLL: Duration = Duration::from_millis(50);

/// The transport to binaries, whose member ids differ from their node ids.
struct BinaryTransport(Ports);

impl Transport for BinaryTransport {
    fn schema(&self) -> Option<Schema> {
        EtcdTransport.schema()
    }

    fn client(&self, client: ClientContext) -> Box<dyn Client> {
        let process = Process::running().expect("a client runs in a simulated process");
        let hosts = process.hosts().into_iter();
        let peers = hosts.map(|(_, ip)| api::peer_url(ip, self.0));
        simulated_client(&client, peers.collect())
    }
}

/// The protocol of unmodified binaries that serve etcd's API.
pub struct EtcdProtocol;

impl Protocol for EtcdProtocol {
    fn name(&self) -> &'static str {
        "etcd"
    }

    fn suite(&self) -> Arc<dyn Suite> {
        Arc::new(EtcdSuite)
    }

    fn transport(&self, ports: Ports) -> Arc<dyn Transport> {
        Arc::new(BinaryTransport(ports))
    }

    fn restrict(&self, extensions: &[&str], limits: &mut BinarySystem) {
        limits.unsupported_faults.extend(SnapshotRequest.faults(
            "etcd's API has no request that makes a node write a Raft snapshot; lower \
             `cluster.snapshot_every` instead",
        ));
        let all = ["kv", "watch", "lease", "lock"].map(|name| format!("{name}: {{}}"));
        limits.all_workloads = all.into();
        let workloads = &mut limits.unsupported_workloads;
        workloads.push(("shard", "etcd's API has no shards"));
        for (extension, reason) in [
            (
                "session",
                "etcd's API has no sessions, and `extensions` does not list `session`",
            ),
            (
                "hello",
                "etcd's API has no Hello service, and `extensions` does not list `hello`",
            ),
        ] {
            if !extensions.contains(&extension) {
                workloads.push((extension, reason));
            }
        }
        limits.workload_of = |op| match op.get()? {
            Op::Once { .. } => Some("session"),
            Op::Hello { .. } => Some("hello"),
            _ => None,
        };
    }

    fn join(&self, node: &NodeContext, ports: Ports) -> BoxFuture<'static, Option<Vec<Member>>> {
        Box::pin(members::join(
            Api::new(node, ports),
            node.lifecycle.clone(),
            node.disk.clone(),
        ))
    }

    fn until_serving(&self, node: &NodeContext, ports: Ports) -> BoxFuture<'static, ()> {
        let api = Api::new(node, ports);
        Box::pin(async move {
            while api.status(api.node).await.is_err() {
                SimEnv::sleep(SERVING_POLL).await;
            }
        })
    }

    fn attach(&self, node: &NodeContext, ports: Ports, ready: Readiness) {
        let api = Api::new(node, ports);
        let monitor = node.lifecycle.may_change_members().then(|| {
            let monitor = MemberMonitor::new(api.clone(), node.reporter.clone());
            drop(SimEnv::spawn(monitor.clone().run(
                ready.clone(),
                node.joins,
                node.lifecycle.clone(),
            )));
            monitor
        });
        let (query_api, query_monitor) = (api.clone(), monitor.clone());
        node.on_query(move || {
            let (api, monitor) = (query_api.clone(), query_monitor.clone());
            Box::pin(async move {
                if let Some(monitor) = monitor {
                    monitor.refresh().await;
                }
                Some(vec![admin::final_state(&api).await?])
            })
        });
        node.on_admin(move |request| {
            let (api, monitor, ready) = (api.clone(), monitor.clone(), ready.clone());
            Box::pin(async move { admin::perform(&api, monitor.as_ref(), ready, request).await })
        });
    }
}
