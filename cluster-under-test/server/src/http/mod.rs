//! The other door: HTTP/1.1 on the port of gRPC, for probes, scrapers, and clients that speak JSON.
//!
//! ```text
//!   curl, Patroni, Prometheus ──HTTP/1.1──► Door ──gRPC, within the process──► the same services
//!   etcdctl, clientv3         ──HTTP/2────────────────────────────────────────►
//! ```
//!
//! What is asked here goes through the gRPC services like everything else: there is no second way into the store.

mod asked;
mod gateway;
mod messages;
mod paths;

use crate::{
    front::Other,
    metrics::{Metrics, PROBE},
    net::{ServerEnv, ServerNet},
    places::Place,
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

/// What is answered.
type Answer = Response<UnsyncBoxBody<Bytes, Infallible>>;

/// A request's head must be there by then; also, how long a connection may be idle.
const HEAD_WITHIN: Duration = Duration::from_secs(30);

/// A probe is answered within this time.
const PROBE_WITHIN: Duration = Duration::from_secs(5);

/// So much is told to a client that does not read. The HTTP/2 library takes many small messages for an attack, by what they cost beside
/// their bytes: of this much there can be no such many.
const UNREAD_BYTES: u32 = 64 << 10;

/// No connection holds more of a head than this.
const HEAD_BYTES_MAX: usize = 64 << 10;

/// What browsers are told.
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

/// What serves HTTP/1.1.
pub(crate) struct Door {
    inside: ServerNet,
    pool: DescriptorPool,
    metrics: Arc<Metrics>,
    /// For large requests, in bytes.
    room: Arc<Semaphore>,
}

/// An answer that is there as a whole.
fn plain(status: StatusCode, kind: &'static str, body: impl Into<Bytes>) -> Answer {
    let mut answer = Response::new(Full::new(body.into()).boxed_unsync());
    *answer.status_mut() = status;
    answer
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static(kind));
    answer
}

fn text(status: StatusCode, body: &'static str) -> Answer {
    plain(status, "text/plain; charset=utf-8", body)
}

/// What this process asks itself.
fn probe<T>(message: T) -> tonic::Request<T> {
    let mut ask = tonic::Request::new(message);
    ask.set_timeout(PROBE_WITHIN);
    ask.metadata_mut()
        .insert(PROBE, MetadataValue::from_static("1"));
    ask
}

impl Door {
    /// Asks the services over this network, which leads to them.
    pub(crate) fn new(inside: ServerNet, metrics: Arc<Metrics>) -> Door {
        Door {
            inside,
            pool: DescriptorPool::decode(squall_cluster::DESCRIPTORS).expect("they are generated"),
            metrics,
            room: Arc::new(Semaphore::new(asked::LARGE_BYTES)),
        }
    }

    /// A connection of its own for each request: one that many share ends for all of them when some leave or do not read.
    fn channel(&self) -> Channel<ServerEnv> {
        let options = ChannelOptions {
            default_deadline: None,
            dial_timeout: PROBE_WITHIN,
            ping_after: Duration::from_secs(60),
            window: UNREAD_BYTES,
            ..ChannelOptions::default()
        };
        Channel::new(
            self.inside.clone(),
            SocketAddr::from(([127, 0, 0, 1], 0)),
            options,
        )
    }

    fn method(&self, path: &str) -> Option<MethodDescriptor> {
        let (service, method) = paths::method_at(path)?;
        self.pool
            .get_service_by_name(service)?
            .methods()
            .find(|there| there.name() == method)
    }

    async fn answer(&self, request: Request<Incoming>, place: &Arc<Place>) -> Answer {
        let path = request.uri().path().to_string();
        if request.method() == Method::OPTIONS {
            return plain(StatusCode::OK, "text/plain", "");
        }
        if let Some(method) = self.method(&path) {
            return match *request.method() {
                Method::POST => gateway::answer(self, &method, request, place).await,
                _ => text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n"),
            };
        }
        let _busy = place.busy();
        let is_local = request
            .uri()
            .query()
            .is_some_and(|query| query.split('&').any(|part| part == "serializable=true"));
        let probes = ["/health", "/livez", "/readyz", "/version", "/metrics"];
        match path.as_str() {
            path if probes.contains(&path) && request.method() != Method::GET => {
                let mut answer = text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n");
                answer
                    .headers_mut()
                    .insert(header::ALLOW, HeaderValue::from_static("GET"));
                answer
            }
            "/health" => match self.is_healthy(is_local).await {
                Ok(()) => text(StatusCode::OK, "{\"health\":\"true\"}"),
                Err(_) => text(StatusCode::SERVICE_UNAVAILABLE, "{\"health\":\"false\"}"),
            },
            // It lives if it can read what it has; it is ready if the cluster lets it serve.
            "/livez" | "/readyz" => match self.is_healthy(path == "/livez").await {
                Ok(()) => text(StatusCode::OK, "ok\n"),
                Err(status) => plain(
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
                    plain(StatusCode::OK, "application/json", body)
                }
                Err(status) => plain(
                    StatusCode::SERVICE_UNAVAILABLE,
                    "text/plain; charset=utf-8",
                    status.message().to_string(),
                ),
            },
            "/metrics" => {
                let status = self.status().await.ok();
                plain(
                    StatusCode::OK,
                    "text/plain; version=0.0.4; charset=utf-8",
                    self.metrics.text(status.as_ref()),
                )
            }
            path if path.starts_with("/v3/") || path.starts_with("/v3beta/") => {
                text(StatusCode::NOT_FOUND, "Not Found\n")
            }
            _ => text(StatusCode::NOT_FOUND, "404 page not found\n"),
        }
    }

    async fn status(&self) -> Result<StatusResponse, Status> {
        Ok(MaintenanceClient::new(self.channel())
            .status(probe(StatusRequest {}))
            .await?
            .into_inner())
    }

    /// Whether a key can be read, of this member alone or with the others' leave, and no alarm is raised.
    async fn is_healthy(&self, alone: bool) -> Result<(), Status> {
        let channel = self.channel();
        let alarms = MaintenanceClient::new(channel.clone())
            .alarm(probe(AlarmRequest::default()))
            .await?
            .into_inner()
            .alarms;
        if !alarms.is_empty() {
            return Err(Status::unavailable("an alarm is raised"));
        }
        let read = RangeRequest {
            key: "health".into(),
            serializable: alone,
            ..Default::default()
        };
        KvClient::new(channel).range(probe(read)).await.map(drop)
    }
}

impl Other for Door {
    fn serve(
        self: Arc<Self>,
        stream: ServerStream,
        place: Arc<Place>,
    ) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        let service = service_fn(move |request| {
            let (door, place) = (self.clone(), place.clone());
            async move {
                let mut answer = door.answer(request, &place).await;
                // As etcd does it without --cors.
                for (name, value) in CORS {
                    answer
                        .headers_mut()
                        .insert(name, HeaderValue::from_static(value));
                }
                Ok::<_, Infallible>(answer)
            }
        });
        let mut builder = http1::Builder::new();
        builder
            .timer(TokioTimer::new())
            .header_read_timeout(HEAD_WITHIN)
            .max_buf_size(HEAD_BYTES_MAX);
        let connection = builder.serve_connection(TokioIo::new(stream), service);
        // A connection's end is its client's business.
        Box::pin(async move { drop(connection.await) })
    }
}
