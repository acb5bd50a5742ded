//! The protocols of the generic workloads. They differ only in how one attempt at an operation
//! reaches the service.

use super::{
    http::{HttpClient, Network, sends_numbers},
    json_lines::{
        ProgramClient,
        real::{self, RealProgramClient},
    },
    sender::{RequestClient, RequestSender},
    stores::{StoreClient, survey::Surveyor},
};
use crate::{
    file::{Document, Http, SystemFile, Topology, with_params},
    nodes::{launch::Launch, programs::client_program},
    template::Values,
};
use serde_yaml::Mapping;
use squall_env::{Env, real::TokioEnv};
use squall_generic::{Request, WorkloadSpec, is_placeholder};
use squall_history::{Dependency, Failure, Op, Outcome};
use squall_run::{
    BoxFuture, Client, ClientContext, RealContext, SimEnv, Transport,
    router::{Router, RouterConfig},
};
use squall_scenario::{BinarySystem, Params, language::single_entry, yaml::flow};
use std::{net::SocketAddr, sync::Arc};

const NO_PROTOCOL: &str = "the system file has no `protocol`";

pub(crate) struct GenericTransport {
    file: SystemFile,
    http: Option<Arc<Http>>,
    /// The client program, or the reason why it cannot run. Only `json-lines` has one.
    program: Option<Result<Launch, String>>,
    /// The operations that the client cannot perform, by [`feature`], each with the reason.
    unsupported: Arc<[(&'static str, &'static str)]>,
}

impl GenericTransport {
    pub(crate) fn new(file: &SystemFile) -> GenericTransport {
        let document = &file.document;
        let client = document.client.as_ref();
        GenericTransport {
            http: document.http.clone().map(Arc::new),
            program: client.map(|client| client_program(file, &client.binary, &client.mounts)),
            unsupported: unsupported_features(document).into(),
            file: file.clone(),
        }
    }

    /// Adds the workloads that the client can and cannot perform to `limits`.
    pub(crate) fn restrict(&self, limits: &mut BinarySystem) {
        limits.unsupported_workloads.extend(self.unsupported.iter());
        limits.workload_of = feature;
        // That probe reads a key of its own with the first workload.
        limits.lacks_default_probe = WorkloadSpec::all().next().is_some_and(|first| {
            let mut unsupported = self.unsupported.iter();
            unsupported.any(|it| it.0 == first.name || it.0 == first.objects)
        });
        let all = WorkloadSpec::all().filter_map(|it| self.full_workload(it));
        limits.all_workloads.splice(..0, all);
        for workload in WorkloadSpec::all() {
            let defaults = self.defaults(workload).map(|it| (workload.name, it));
            limits.workload_defaults.extend(defaults);
            if (self.http.as_ref()).is_some_and(|http| sends_numbers(http, workload)) {
                limits.numeric_workloads.push(workload.name);
            }
        }
    }

    /// Returns the options, in YAML, that `workload` has unless a scenario states others.
    fn defaults(&self, workload: &WorkloadSpec) -> Option<&'static str> {
        let document = &self.file.document;
        let has_transactions = document.operations(workload)?.contains(&"txn");
        let values = with_params(Values::new(), &document.allowed_params().defaults());
        let store = document.protocol.store.as_ref();
        let of_store = store.and_then(|it| it.workload_defaults(workload, &values));
        of_store.or(has_transactions.then_some("{ max_steps: 4 }"))
    }

    /// Returns `workload` in YAML, with every operation that the client implements and that its
    /// options allow. Returns `None` if `workloads: all` leaves it out.
    fn full_workload(&self, workload: &WorkloadSpec) -> Option<String> {
        let operations = self.file.document.operations(workload)?;
        // The user has not chosen this workload, and its isolation would remain unchecked.
        let lacks_transactions =
            workload.operation("txn").is_some() && !operations.contains(&"txn");
        if lacks_transactions && self.file.document.protocol.store.is_some() {
            return None;
        }
        let given = self
            .file
            .document
            .workload_options
            .of(workload)
            .cloned()
            .unwrap_or_default();
        let is_set = |key: &str| given.get(key).is_some_and(|value| !value.is_null());
        let is_weaker = is_set("consistency")
            || (!given.contains_key("consistency") && self.defaults(workload).is_some());
        let mut options = Mapping::new();
        if self.unsupported.iter().any(|it| it.0 == workload.objects) {
            options.insert("keys".into(), 1.into());
        }
        let optional = [("cas", 4), ("delete", 1)]
            .into_iter()
            .filter(|(op, _)| operations.contains(op) && !(*op == "cas" && is_weaker));
        if optional.clone().next().is_some() && !is_set("write_once") {
            let mix = [("read", 6), ("write", 3)].into_iter().chain(optional);
            let mix = Mapping::from_iter(mix.map(|(op, weight)| (op.into(), weight.into())));
            options.insert("mix".into(), mix.into());
        }
        options.extend(given);
        Some(flow(&single_entry(workload.name, options.into())))
    }

    /// Returns the reason why the client program cannot run, if it cannot.
    pub(crate) fn problem(&self) -> Option<String> {
        self.program.clone()?.err()
    }

    /// Returns the parameters of the clients of a real cluster.
    fn real_params(&self) -> Params {
        let mut params = self.file.document.allowed_params().defaults();
        params.extend(self.file.param_overrides.clone());
        self.file.document.revealed(&params)
    }

    /// Returns the client of a system file without a client program, if it has a protocol.
    fn built_in<E: Env>(
        &self,
        (config, ordinal): (RouterConfig, u32),
        topology: &Topology,
        net: Network,
        params: &Params,
    ) -> Option<Box<dyn Client>> {
        let (document, topology) = (&self.file.document, topology.clone());
        if let Some(survey) = self.file.survey.clone() {
            return Some(self.router::<E>(config, topology, Surveyor { net, survey }));
        }
        if let Some(http) = &self.http {
            let client = HttpClient::new(http.clone(), net, ordinal, params);
            return Some(self.router::<E>(config, topology, client));
        }
        let store = (document, document.protocol.store.as_ref()?);
        let values = with_params(topology.client_values(&document.peers), params);
        let client = StoreClient::new(store, &values, net, ordinal);
        Some(self.router::<E>(config, topology, client))
    }

    fn router<E: Env>(
        &self,
        config: RouterConfig,
        topology: Topology,
        client: impl RequestClient,
    ) -> Box<dyn Client> {
        let unsupported = self.unsupported.clone();
        let why_unsupported = Box::new(move |request: &Request| {
            let reason = |name| unsupported.iter().find(|(known, _)| *known == name);
            request
                .features()
                .find_map(reason)
                .map(|(_, reason)| *reason)
        });
        let sender = RequestSender {
            client,
            topology,
            why_unsupported,
            secrets: self.file.secrets().clone(),
        };
        Box::new(Router::<E, _>::new(config, sender))
    }
}

/// Returns the most specific feature that an operation of a scenario needs.
fn feature(op: &Op) -> Option<&'static str> {
    let request: &Request = op.get()?;
    request.features().find(|_| !is_placeholder(request))
}

fn unsupported_features(document: &Document) -> Vec<(&'static str, &'static str)> {
    let mut all = Vec::new();
    let of_store = document
        .protocol
        .store
        .as_ref()
        .map(|it| it.why_unsupported());
    for workload in WorkloadSpec::all() {
        if let Some(http) = &document.http {
            all.extend(http.unsupported(workload));
        } else if let Some(named) = document.operations(workload) {
            let reason =
                of_store.unwrap_or("it uses an operation that is not listed in `client.workloads`");
            let optional = workload
                .operations
                .iter()
                .filter(|op| op.optional.is_some());
            let missing = optional.filter(|op| !named.is_empty() && !named.contains(&op.name));
            all.extend(missing.map(|op| (op.name, reason)));
        } else {
            let reason = if document.has_protocol() {
                of_store.unwrap_or("it is not listed in `client.workloads`")
            } else {
                NO_PROTOCOL
            };
            all.extend(workload.features().map(|name| (name, reason)));
        }
    }
    all
}

impl Transport for GenericTransport {
    fn dependencies(&self) -> Vec<Dependency> {
        match (&self.program, &self.file.document.client) {
            (Some(Ok(launch)), Some(client)) => launch.dependencies("client ", &client.args.0),
            _ => Vec::new(),
        }
    }

    fn file_hashes(&self, path: &str) -> Vec<String> {
        let programs = self.program.iter().flatten().map(|it| &it.program);
        squall_supervisor::file_hashes(programs, path)
    }

    fn client(&self, context: ClientContext) -> Box<dyn Client> {
        let params = &self.file.document.revealed(&context.params);
        let topology = Topology::current(&self.file.document);
        let net = Network::Simulated(context.net.clone(), topology.aliases());
        let config = ((&context).into(), context.ordinal);
        if let Some(client) = self.built_in::<SimEnv>(config, &topology, net, params) {
            return client;
        }
        let (Some(launch), Some(client)) = (&self.program, &self.file.document.client) else {
            return Box::new(NoClient);
        };
        let program = launch.as_ref().map_err(String::clone);
        let program = program.map(|launch| {
            launch.for_client(&self.file.document, &client.args.0, &client.env.0, params)
        });
        let expected = &self.file.document.expected_failures.0;
        let client = ProgramClient::new(program, &topology, expected, &context);
        self.router::<SimEnv>((&context).into(), topology, client)
    }

    fn connect(&self, context: RealContext) -> Option<Box<dyn Client>> {
        let topology = Topology::of_endpoints(&self.file.document, &context.endpoints);
        let (config, params) = ((&context).into(), self.real_params());
        if self.program.is_none() {
            let net = Network::Real(context.endpoints);
            return self.built_in::<TokioEnv>((config, context.ordinal), &topology, net, &params);
        }
        let command = real::command(&self.file, &topology, &params, context.ordinal).ok()?;
        let client = RealProgramClient::new(command, &topology);
        Some(self.router::<TokioEnv>(config, topology, client))
    }

    fn is_new<'a>(&'a self, endpoints: &'a [SocketAddr]) -> BoxFuture<'a, Result<(), String>> {
        // No operation shows that a service is empty, so this checks only the client.
        let topology = Topology::of_endpoints(&self.file.document, endpoints);
        let result = if self.http.is_some() || self.file.document.protocol.store.is_some() {
            Ok(())
        } else {
            real::command(&self.file, &topology, &self.real_params(), 1).map(drop)
        };
        Box::pin(async { result })
    }
}

/// The client of a system file without a `protocol`. It rejects every operation.
struct NoClient;

impl Client for NoClient {
    fn call<'a>(&'a mut self, _op: &'a Op) -> BoxFuture<'a, Outcome> {
        let (code, why) = ("unimplemented", NO_PROTOCOL.to_string());
        Box::pin(async move { Outcome::Fail(Failure { code, why }) })
    }
}
