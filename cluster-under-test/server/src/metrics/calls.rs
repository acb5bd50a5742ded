//! Counts gRPC calls by method, with the metric names of Go's gRPC middleware.

use http::HeaderMap;
use prost_reflect::{DescriptorPool, MethodDescriptor};
use squall_rpc::CallObserver;
use std::{
    collections::BTreeMap,
    fmt::Write as _,
    sync::{Mutex, MutexGuard},
};
use tonic::Code;

/// The header that marks a probe's internal calls, which are not counted.
pub(crate) const PROBE_HEADER: &str = "squall-probe";

/// The labels and counters of one gRPC method.
#[derive(Debug)]
struct Method {
    /// `grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"`.
    labels: String,
    started: u64,
    /// By code, as Go names it.
    handled: BTreeMap<&'static str, u64>,
}

/// The counters of client calls. Every etcd method is listed from startup.
#[derive(Debug)]
pub(super) struct CallMetrics(Mutex<BTreeMap<String, Method>>);

fn grpc_type(method: &MethodDescriptor) -> &'static str {
    match (method.is_client_streaming(), method.is_server_streaming()) {
        (false, false) => "unary",
        (true, false) => "client_stream",
        (false, true) => "server_stream",
        (true, true) => "bidi_stream",
    }
}

impl Default for CallMetrics {
    fn default() -> Self {
        let pool = DescriptorPool::decode(squall_cluster::DESCRIPTORS)
            .expect("generated descriptors are valid");
        // Skip the peer services, which use a different port.
        let of_clients = |name: &str| name.starts_with("etcdserverpb.") || name.starts_with("v3");
        let methods = pool
            .services()
            .filter(|service| of_clients(service.full_name()))
            .flat_map(|service| {
                let all: Vec<MethodDescriptor> = service.methods().collect();
                all.into_iter().map(move |method| {
                    let (service, name) = (service.full_name().to_string(), method.name());
                    let labels = format!(
                        "grpc_method=\"{name}\",grpc_service=\"{service}\",grpc_type=\"{}\"",
                        grpc_type(&method)
                    );
                    (
                        format!("{service}/{name}"),
                        Method {
                            labels,
                            started: 0,
                            handled: BTreeMap::new(),
                        },
                    )
                })
            });
        CallMetrics(Mutex::new(methods.collect()))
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
    fn methods(&self) -> MutexGuard<'_, BTreeMap<String, Method>> {
        self.0.lock().expect("nobody panics while counting")
    }

    pub(super) fn text(&self, out: &mut String) {
        let methods = self.methods();
        let mut put =
            |line: String| writeln!(out, "{line}").expect("a String takes whatever is written");
        put("# HELP grpc_server_started_total Number of gRPC calls started.\n# TYPE grpc_server_started_total counter".to_string());
        for Method {
            labels, started, ..
        } in methods.values()
        {
            put(format!("grpc_server_started_total{{{labels}}} {started}"));
        }
        put("# HELP grpc_server_handled_total Number of gRPC calls completed, by status code.\n# TYPE grpc_server_handled_total counter"
            .to_string());
        for Method {
            labels, handled, ..
        } in methods.values()
        {
            for (code, count) in handled {
                put(format!(
                    "grpc_server_handled_total{{grpc_code=\"{code}\",{labels}}} {count}"
                ));
            }
        }
    }
}

impl CallObserver for CallMetrics {
    fn began(&self, method: &str, headers: &HeaderMap) -> bool {
        // Scraping must not change the metrics that it reads.
        if headers.contains_key(PROBE_HEADER) {
            return false;
        }
        let mut methods = self.methods();
        let method = methods.get_mut(method);
        method.map(|method| method.started += 1).is_some()
    }

    fn ended(&self, method: &str, code: Code) {
        if let Some(method) = self.methods().get_mut(method) {
            *method.handled.entry(go_name(code)).or_default() += 1;
        }
    }
}
