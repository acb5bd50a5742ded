//! The protocols of the generic workloads, `json-lines` and `http`. They differ only in how one
//! attempt at an operation reaches the service.

use super::{Ports, Protocol, http::HttpTransport, json_lines::ProgramTransport, node_choice};
use crate::{
    file::{Document, Http, SystemFile, Topology},
    programs::{Launch, client_program},
    readiness::{Readiness, until_listening},
    template::Member,
};
use squall_generic::{Generic, Request, WorkloadSpec, is_placeholder};
use squall_history::Op;
use squall_run::{BoxFuture, Checker, Client, ClientContext, NodeContext, Pack};
use squall_scenario::BinarySystem;
use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
};

pub(super) struct GenericProtocol {
    document: Document,
    http: Option<Arc<Http>>,
    /// The client program, or the reason why it cannot run. It is `None` for `protocol: http`.
    program: Option<Result<Launch, String>>,
    /// The operations that the client cannot perform, by [`feature`], each with the reason.
    unsupported: Arc<[(&'static str, &'static str)]>,
    environment: OnceLock<BTreeMap<String, String>>,
}

impl GenericProtocol {
    pub(super) fn new(file: &SystemFile) -> GenericProtocol {
        let document = file.document.clone();
        let client = document.client.as_ref();
        GenericProtocol {
            http: document.http.clone().map(Arc::new),
            program: client.map(|client| client_program(file, &client.binary, &client.mounts)),
            unsupported: unsupported_features(&document).into(),
            environment: OnceLock::new(),
            document,
        }
    }
}

/// Returns the most specific feature that an operation of a scenario needs.
fn feature(op: &Op) -> Option<&'static str> {
    let request: &Request = op.get()?;
    request.features().find(|_| !is_placeholder(request))
}

fn unsupported_features(document: &Document) -> Vec<(&'static str, &'static str)> {
    let mut all = Vec::new();
    for workload in WorkloadSpec::all() {
        let mut listed = document.client.iter().flat_map(|it| &it.workloads.0);
        if let Some(http) = &document.http {
            all.extend(http.unsupported(workload));
        } else if !listed.any(|name| name.0 == workload) {
            let reason = "it is not listed in `client.workloads`";
            all.extend(workload.features().map(|name| (name, reason)));
        }
    }
    all
}

impl Protocol for GenericProtocol {
    fn pack(&self) -> &'static dyn Pack {
        &Generic
    }

    fn checkers(&self) -> &'static [Checker] {
        Generic.checkers()
    }

    fn restrict(&self, _document: &Document, limits: &mut BinarySystem) {
        limits.unsupported_workloads.extend(self.unsupported.iter());
        limits.workload_of = feature;
    }

    fn check_runnable(&self) -> Result<(), String> {
        match &self.program {
            Some(Err(reason)) => Err(reason.clone()),
            _ => Ok(()),
        }
    }

    fn environment(&self) -> BTreeMap<String, String> {
        let compute = || {
            let (Some(Ok(launch)), Some(client)) = (&self.program, &self.document.client) else {
                return BTreeMap::new();
            };
            // The nodes' entries already describe the computer.
            let entries = launch.fingerprint(&client.args.0).into_iter();
            let own = entries.filter(|(key, _)| !["cpu", "kernel"].contains(&key.as_str()));
            own.map(|(key, value)| (format!("client {key}"), value))
                .collect()
        };
        self.environment.get_or_init(compute).clone()
    }

    fn client(&self, context: &ClientContext, _ports: Ports) -> Box<dyn Client> {
        let (topology, unsupported) = (Topology::current(&self.document), self.unsupported.clone());
        let why_unsupported = Box::new(move |request: &Request| {
            let reason = |name| unsupported.iter().find(|(known, _)| *known == name);
            request
                .features()
                .find_map(reason)
                .map(|(_, reason)| *reason)
        });
        if let Some(http) = &self.http {
            let transport = HttpTransport::new(http.clone(), context);
            return node_choice::client(context, &topology, transport, why_unsupported);
        }
        let (Some(launch), Some(client)) = (&self.program, &self.document.client) else {
            unreachable!("a system file with a generic protocol has `http` or `client`");
        };
        let program = launch.as_ref().map_err(String::clone);
        let program =
            program.map(|launch| launch.for_client(&self.document, &client.args.0, &client.env.0));
        let transport = ProgramTransport::new(program, &topology, context);
        node_choice::client(context, &topology, transport, why_unsupported)
    }

    fn join(&self, _node: &NodeContext, _ports: Ports) -> BoxFuture<'static, Option<Vec<Member>>> {
        Box::pin(async { Some(Vec::new()) })
    }

    fn until_serving(&self, node: &NodeContext, ports: Ports) -> BoxFuture<'static, ()> {
        until_listening(node, ports.client)
    }

    /// Nodes have no state to compare, so the run need not wait for them to converge.
    fn attach(&self, node: &NodeContext, _ports: Ports, _ready: Readiness) {
        node.on_probe(Vec::new);
    }
}
