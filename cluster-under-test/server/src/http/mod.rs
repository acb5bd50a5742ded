//! The HTTP/1.1 server on the client port: health probes, metrics and etcd's JSON gateway.
//!
//! ```text
//!   curl, Patroni, Prometheus ──HTTP/1.1──► HttpServer ──in-process gRPC──► gRPC services
//!   etcdctl, clientv3         ──HTTP/2────────────────────────────────────► gRPC services
//! ```
//!
//! This server has no direct access to the store. It calls the gRPC services like any client.

mod codec;
mod gateway;
mod paths;
mod reader;

use crate::{
    demux::Http1Handler,
    metrics::{Metrics, PROBE_HEADER},
    net::{ServerEnv, ServerNet},
    slots::Slot,
    stream::ServerStream,
};
use bytes::Bytes;
use http::{HeaderName, HeaderValue, Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt, Full, combinators::UnsyncBoxBody};
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use prost_reflect::{DescriptorPool, MethodDescriptor};
use squall_cluster::pb::etcdserverpb::{
    AlarmRequest, RangeRequest, StatusRequest, StatusResponse, kv_client::KvClient,
    maintenance_client::MaintenanceClient,
};
use squall_rpc::{Channel, ChannelOptions};
use std::{
    convert::Infallible, future::Future, net::SocketAddr, pin::Pin, sync::Arc, time::Duration,
};
use tokio::sync::Semaphore;
use tonic::{Status, metadata::MetadataValue};

/// A response with a complete or streaming body.
type HttpResponse = Response<UnsyncBoxBody<Bytes, Infallible>>;

/// The time limit for receiving a request's headers. A connection that stays idle for this long is
/// also closed.
const HEADER_TIMEOUT: Duration = Duration::from_secs(30);

/// The time limit for each gRPC call that a health probe makes.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// The size of the HTTP/2 flow-control window, which limits the data buffered for a client that
/// does not read.
///
/// The HTTP/2 library treats too many small unread messages as an attack, because each one adds
/// overhead. This window is too small to hold that many messages.
const WINDOW_BYTES: u32 = 64 << 10;

/// The size limit of a connection's read buffer, and therefore of a request's headers.
const HEADER_BYTES_MAX: usize = 64 << 10;

/// The CORS headers that are added to every response.
const CORS: [(HeaderName, &str); 3] = [
    (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
    (
        header::ACCESS_CONTROL_ALLOW_METHODS,
        "POST, GET, OPTIONS, PUT, DELETE",
    ),
    (
        header::ACCESS_CONTROL_ALLOW_HEADERS,
        "accept, content-type, authorization",
    ),
];

/// The handler of HTTP/1.1 connections.
pub(crate) struct HttpServer {
    in_process_net: ServerNet,
    pool: DescriptorPool,
    metrics: Arc<Metrics>,
    /// The memory budget that all large requests share for buffering. One permit stands for one
    /// byte.
    buffer_budget: Arc<Semaphore>,
}

/// Builds a non-streaming response.
fn full_response(
    status: StatusCode,
    content_type: &'static str,
    body: impl Into<Bytes>,
) -> HttpResponse {
    let mut response = Response::new(Full::new(body.into()).boxed_unsync());
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

fn text_response(status: StatusCode, body: &'static str) -> HttpResponse {
    full_response(status, "text/plain; charset=utf-8", body)
}

/// Builds an internal gRPC request for a health probe. The request is excluded from the call
/// metrics.
fn probe_request<T>(message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.set_timeout(PROBE_TIMEOUT);
    request
        .metadata_mut()
        .insert(PROBE_HEADER, MetadataValue::from_static("1"));
    request
}

impl HttpServer {
    /// Creates a server that reaches the gRPC services through `in_process_net`.
    pub(crate) fn new(in_process_net: ServerNet, metrics: Arc<Metrics>) -> HttpServer {
        HttpServer {
            in_process_net,
            pool: DescriptorPool::decode(squall_cluster::DESCRIPTORS)
                .expect("the generated protobuf descriptors must be valid"),
            metrics,
            buffer_budget: Arc::new(Semaphore::new(reader::SHARED_BUFFER_BYTES)),
        }
    }

    /// Returns a new channel to the gRPC services.
    ///
    /// Each HTTP request gets its own channel, because a client that disconnects or stops reading
    /// could break a shared connection for all other clients.
    fn channel(&self) -> Channel<ServerEnv> {
        let options = ChannelOptions {
            default_deadline: None,
            dial_timeout: PROBE_TIMEOUT,
            ping_after: Duration::from_secs(60),
            window: WINDOW_BYTES,
            ..ChannelOptions::default()
        };
        Channel::new(
            self.in_process_net.clone(),
            SocketAddr::from(([127, 0, 0, 1], 0)),
            options,
        )
    }

    fn method(&self, path: &str) -> Option<MethodDescriptor> {
        let (service, method) = paths::method_at(path)?;
        self.pool
            .get_service_by_name(service)?
            .methods()
            .find(|candidate| candidate.name() == method)
    }

    async fn handle(&self, request: Request<Incoming>, slot: &Arc<Slot>) -> HttpResponse {
        let path = request.uri().path().to_string();
        if request.method() == Method::OPTIONS {
            return full_response(StatusCode::OK, "text/plain", "");
        }
        if let Some(method) = self.method(&path) {
            return match *request.method() {
                Method::POST => gateway::handle(self, &method, request, slot).await,
                _ => text_response(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n"),
            };
        }
        let _busy = slot.mark_busy();
        let serializable = request
            .uri()
            .query()
            .is_some_and(|query| query.split('&').any(|part| part == "serializable=true"));
        let probes = ["/health", "/livez", "/readyz", "/version", "/metrics"];
        match path.as_str() {
            path if probes.contains(&path) && request.method() != Method::GET => {
                let mut response =
                    text_response(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n");
                response
                    .headers_mut()
                    .insert(header::ALLOW, HeaderValue::from_static("GET"));
                response
            }
            "/health" => match self.check_health(serializable).await {
                Ok(()) => text_response(StatusCode::OK, "{\"health\":\"true\"}"),
                Err(_) => text_response(StatusCode::SERVICE_UNAVAILABLE, "{\"health\":\"false\"}"),
            },
            // Liveness needs only a local read. Readiness needs a linearizable one, and thus a
            // quorum.
            "/livez" | "/readyz" => match self.check_health(path == "/livez").await {
                Ok(()) => text_response(StatusCode::OK, "ok\n"),
                Err(status) => full_response(
                    StatusCode::SERVICE_UNAVAILABLE,
                    "text/plain; charset=utf-8",
                    format!("{}\n", status.message()),
                ),
            },
            "/version" => match self.status().await {
                Ok(StatusResponse { version, .. }) => {
                    let minor = version
                        .rsplit_once('.')
                        .map_or(version.as_str(), |(minor, _)| minor);
                    let body =
                        format!("{{\"etcdserver\":\"{version}\",\"etcdcluster\":\"{minor}.0\"}}");
                    full_response(StatusCode::OK, "application/json", body)
                }
                Err(status) => full_response(
                    StatusCode::SERVICE_UNAVAILABLE,
                    "text/plain; charset=utf-8",
                    status.message().to_string(),
                ),
            },
            "/metrics" => {
                let status = self.status().await.ok();
                full_response(
                    StatusCode::OK,
                    "text/plain; version=0.0.4; charset=utf-8",
                    self.metrics.encode(status.as_ref()),
                )
            }
            path if path.starts_with("/v3/") || path.starts_with("/v3beta/") => {
                text_response(StatusCode::NOT_FOUND, "Not Found\n")
            }
            _ => text_response(StatusCode::NOT_FOUND, "404 page not found\n"),
        }
    }

    async fn status(&self) -> Result<StatusResponse, Status> {
        Ok(MaintenanceClient::new(self.channel())
            .status(probe_request(StatusRequest {}))
            .await?
            .into_inner())
    }

    /// Checks that no alarm is active and that a key can be read. Unless `serializable` is set, the
    /// read needs a quorum.
    async fn check_health(&self, serializable: bool) -> Result<(), Status> {
        let channel = self.channel();
        let alarms = MaintenanceClient::new(channel.clone())
            .alarm(probe_request(AlarmRequest::default()))
            .await?
            .into_inner()
            .alarms;
        if !alarms.is_empty() {
            return Err(Status::unavailable("an alarm is active"));
        }
        let read = RangeRequest {
            key: "health".into(),
            serializable,
            ..Default::default()
        };
        KvClient::new(channel)
            .range(probe_request(read))
            .await
            .map(drop)
    }
}

impl Http1Handler for HttpServer {
    fn serve(
        self: Arc<Self>,
        stream: ServerStream,
        slot: Arc<Slot>,
    ) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        let service = service_fn(move |request| {
            let (server, slot) = (self.clone(), slot.clone());
            async move {
                let mut response = server.handle(request, &slot).await;
                // etcd sends these headers when it runs without `--cors`.
                for (name, value) in CORS {
                    response
                        .headers_mut()
                        .insert(name, HeaderValue::from_static(value));
                }
                Ok::<_, Infallible>(response)
            }
        });
        let mut builder = http1::Builder::new();
        builder
            .timer(TokioTimer::new())
            .header_read_timeout(HEADER_TIMEOUT)
            .max_buf_size(HEADER_BYTES_MAX);
        let connection = builder.serve_connection(TokioIo::new(stream), service);
        // A connection error affects only its client, so ignore it.
        Box::pin(async move { drop(connection.await) })
    }
}
