//! Version 3 of etcd's gRPC API.

mod admin;
mod api;
mod members;

use super::{Ports, Protocol};
use crate::{
    file::{Document, Extension},
    readiness::Readiness,
    template::Member,
};
use api::Api;
use members::MemberMonitor;
use squall_env::Env;
use squall_etcd_model::ops::Op;
use squall_machine::Process;
use squall_run::{BoxFuture, Checker, Client, ClientContext, NodeContext, Pack, SimEnv};
use squall_scenario::BinarySystem;
use std::{sync::LazyLock, time::Duration};

/// The interval between status requests to a node that is starting.
const SERVING_POLL: Duration = Duration::from_millis(50);

pub(super) struct EtcdProtocol;

impl Protocol for EtcdProtocol {
    fn pack(&self) -> &'static dyn Pack {
        &squall_etcd::Etcd
    }

    fn checkers(&self) -> &'static [Checker] {
        static CLIENT_SIDE: LazyLock<Vec<Checker>> = LazyLock::new(|| {
            let all = squall_etcd::Etcd.checkers().iter();
            all.filter(|checker| checker.client_side)
                .map(|checker| Checker { ..*checker })
                .collect()
        });
        &CLIENT_SIDE
    }

    fn restrict(&self, document: &Document, limits: &mut BinarySystem) {
        limits.unsupported_faults.push((
            "snapshot",
            "etcd's API has no request that makes a node write a Raft snapshot; lower \
             `cluster.snapshot_every` instead",
        ));
        let workloads = &mut limits.unsupported_workloads;
        workloads.push(("shard", "etcd's API has no shards"));
        for (extension, reason) in [
            (
                Extension::Session,
                "etcd's API has no sessions, and `extensions` does not list `session`",
            ),
            (
                Extension::Hello,
                "etcd's API has no greetings, and `extensions` does not list `hello`",
            ),
        ] {
            if !document.extensions.0.contains(&extension) {
                workloads.push((extension.name(), reason));
            }
        }
        limits.workload_of = |op| match op.get()? {
            Op::Once { .. } => Some(Extension::Session.name()),
            Op::Hello { .. } => Some(Extension::Hello.name()),
            _ => None,
        };
    }

    fn client(&self, client: &ClientContext, ports: Ports) -> Box<dyn Client> {
        let process = Process::running().expect("a client runs in a simulated process");
        let hosts = process.hosts().into_iter();
        squall_etcd::simulated_client(
            client,
            hosts.map(|(_, ip)| api::peer_url(ip, ports)).collect(),
        )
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
            drop(SimEnv::spawn(
                monitor.clone().run(ready.clone(), node.joins),
            ));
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
