//! The protocols of the generic workloads, `json-lines` and `http`. They differ only in how one
//! attempt at an operation reaches the service.

use super::{Ports, Protocol, http::HttpTransport, json_lines::ProgramTransport, node_choice};
use crate::{
    file::{Document, Http, SystemFile, Topology},
    programs::{Launch, client_program},
    readiness::{Readiness, until_listening},
    template::Member,
};
use squall_generic::{Generic, Request, Verb, Workload, is_placeholder};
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

/// Returns the name of the feature that denotes a workload's use of more than one key.
fn several_keys(workload: Workload) -> &'static str {
    match workload {
        Workload::Register => "registers",
        Workload::Set => "sets",
        Workload::Counter => "counters",
        Workload::Queue => "queues",
        Workload::Lock => "locks",
        Workload::ListAppend => "lists",
    }
}

/// Returns the names of the features that a client needs for `request`, the most specific first.
fn features(request: &Request) -> impl Iterator<Item = &'static str> {
    let is_optional = matches!(request.op, Verb::Cas | Verb::Delete | Verb::Txn);
    let is_other_key = request.key != request.workload.key(1);
    let features = [
        is_optional.then(|| request.op.name()),
        is_other_key.then(|| several_keys(request.workload)),
        Some(request.workload.name()),
    ];
    features.into_iter().flatten()
}

/// Returns the most specific feature that an operation of a scenario needs.
fn feature(op: &Op) -> Option<&'static str> {
    features(op.get().filter(|request| !is_placeholder(request))?).next()
}

fn unsupported_features(document: &Document) -> Vec<(&'static str, &'static str)> {
    let mut all = Vec::new();
    for workload in Workload::ALL {
        let optional: &[Verb] = match workload {
            Workload::Register => &[Verb::Cas, Verb::Delete],
            Workload::ListAppend => &[Verb::Txn],
            _ => &[],
        };
        let mut listed = document
            .client
            .iter()
            .flat_map(|client| &client.workloads.0);
        let reason = match &document.http {
            None if listed.any(|name| name.0 == workload) => continue,
            None => "it is not listed in `client.workloads`",
            Some(http) if !http.supports(workload) => "`http` has no requests for it",
            Some(http) => {
                let missing = optional
                    .iter()
                    .filter(|verb| http.template(workload, **verb).is_none());
                all.extend(missing.map(|verb| (verb.name(), why_no_template(*verb))));
                let reason = "its requests do not use `{key}`, so it must have `keys: 1`";
                all.extend((!http.has_keys(workload)).then_some((several_keys(workload), reason)));
                continue;
            }
        };
        let names = optional.iter().map(|verb| verb.name());
        let names = names.chain([workload.name(), several_keys(workload)]);
        all.extend(names.map(|name| (name, reason)));
    }
    all
}

fn why_no_template(verb: Verb) -> &'static str {
    match verb {
        Verb::Cas => "its `mix` has `cas`, but `http.register` has no such request",
        Verb::Delete => "its `mix` has `delete`, but `http.register` has no such request",
        _ => "transactions need a client program, so `max_steps` must be 1",
    }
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
            features(request)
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
