//! Counts gRPC calls by method, with the metric names of Go's gRPC middleware.

use super::{VALID_METRIC, register};
use http::HeaderMap;
use prometheus::{IntCounter, IntCounterVec, Opts, Registry};
use prost_reflect::{DescriptorPool, MethodDescriptor};
use squall_rpc::CallObserver;
use std::collections::BTreeMap;
use tonic::Code;

/// The header that marks the internal gRPC calls of health probes. The metrics do not count those
/// calls.
pub(crate) const PROBE_HEADER: &str = "squall-probe";

/// A gRPC method whose calls are counted.
#[derive(Debug)]
struct Method {
    labels: [String; 3],
    started: IntCounter,
}

/// The counters of started and completed gRPC calls from clients. The `started` counter has a
/// series for every etcd method, including methods that have not been called yet.
#[derive(Debug)]
pub(super) struct CallMetrics {
    /// The counted methods, by `package.Service/Method`.
    methods: BTreeMap<String, Method>,
    started: IntCounterVec,
    handled: IntCounterVec,
}

/// Returns the values of the labels `grpc_method`, `grpc_service` and `grpc_type`.
fn labels(method: &MethodDescriptor) -> [String; 3] {
    let grpc_type = match (method.is_client_streaming(), method.is_server_streaming()) {
        (false, false) => "unary",
        (true, false) => "client_stream",
        (false, true) => "server_stream",
        (true, true) => "bidi_stream",
    };
    [
        method.name(),
        method.parent_service().full_name(),
        grpc_type,
    ]
    .map(str::to_string)
}

impl Default for CallMetrics {
    fn default() -> Self {
        let counters = |name: &str, help: &str, labels: &[&str]| {
            IntCounterVec::new(Opts::new(name, help), labels).expect(VALID_METRIC)
        };
        let started = counters(
            "grpc_server_started_total",
            "Number of gRPC calls started.",
            &["grpc_method", "grpc_service", "grpc_type"],
        );
        let handled = counters(
            "grpc_server_handled_total",
            "Number of gRPC calls completed, by status code.",
            &["grpc_code", "grpc_method", "grpc_service", "grpc_type"],
        );
        let pool = DescriptorPool::decode(squall_cluster::DESCRIPTORS)
            .expect("the generated protobuf descriptors must be valid");
        // Skip the peer services, which use a different port.
        let is_for_clients =
            |name: &str| name.starts_with("etcdserverpb.") || name.starts_with("v3");
        let mut methods = BTreeMap::new();
        for service in pool
            .services()
            .filter(|service| is_for_clients(service.full_name()))
        {
            for descriptor in service.methods() {
                let path = format!("{}/{}", service.full_name(), descriptor.name());
                let labels = labels(&descriptor);
                let started = started.with_label_values(&labels);
                methods.insert(path, Method { labels, started });
            }
        }
        CallMetrics {
            methods,
            started,
            handled,
        }
    }
}

/// Returns the name that Go's gRPC library uses for `code`.
fn go_name(code: Code) -> &'static str {
    match code {
        Code::Ok => "OK",
        Code::Cancelled => "Canceled",
        Code::Unknown => "Unknown",
        Code::InvalidArgument => "InvalidArgument",
        Code::DeadlineExceeded => "DeadlineExceeded",
        Code::NotFound => "NotFound",
        Code::AlreadyExists => "AlreadyExists",
        Code::PermissionDenied => "PermissionDenied",
        Code::ResourceExhausted => "ResourceExhausted",
        Code::FailedPrecondition => "FailedPrecondition",
        Code::Aborted => "Aborted",
        Code::OutOfRange => "OutOfRange",
        Code::Unimplemented => "Unimplemented",
        Code::Internal => "Internal",
        Code::Unavailable => "Unavailable",
        Code::DataLoss => "DataLoss",
        Code::Unauthenticated => "Unauthenticated",
    }
}

impl CallMetrics {
    /// Adds the call counters to `registry`.
    pub(super) fn register(&self, registry: &Registry) {
        register(registry, self.started.clone());
        register(registry, self.handled.clone());
    }
}

impl CallObserver for CallMetrics {
    fn began(&self, method: &str, headers: &HeaderMap) -> bool {
        // Scraping must not change the metrics that it reads.
        if headers.contains_key(PROBE_HEADER) {
            return false;
        }
        let method = self.methods.get(method);
        method.map(|method| method.started.inc()).is_some()
    }

    fn ended(&self, method: &str, code: Code) {
        if let Some(method) = self.methods.get(method) {
            let [name, service, grpc_type] = &method.labels;
            self.handled
                .with_label_values::<&str>(&[go_name(code), name, service, grpc_type])
                .inc();
        }
    }
}
