//! etcd's JSON gateway: translates JSON requests to gRPC calls, and their responses back to JSON.

use super::{
    HttpResponse, HttpServer,
    codec::{DynamicCodec, to_json},
    full_response,
    reader::RequestReader,
};
use crate::slots::Slot;
use bytes::Bytes;
use futures_util::{Stream, StreamExt, stream};
use http::{Request, Response, StatusCode, uri::PathAndQuery};
use http_body_util::{BodyExt, StreamBody};
use hyper::body::{Frame, Incoming};
use prost_reflect::{DynamicMessage, MethodDescriptor};
use squall_env::{Env, real::TokioEnv};
use squall_rpc::GRPC_TIMEOUT;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};
use tonic::{Code, Status, metadata::MetadataValue};

/// Maps a gRPC status code to an HTTP status, as etcd's gateway does.
fn http_status(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::Cancelled => StatusCode::REQUEST_TIMEOUT,
        // etcd 3.4 maps `FailedPrecondition` to 412, but that status is meant for conditional
        // headers.
        Code::InvalidArgument | Code::OutOfRange | Code::FailedPrecondition => {
            StatusCode::BAD_REQUEST
        }
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

fn error_response(status: &Status) -> HttpResponse {
    let message = serde_json::Value::from(status.message()).to_string();
    let body = format!(
        "{{\"error\":{message},\"message\":{message},\"code\":{}}}",
        status.code() as i32
    );
    full_response(http_status(status.code()), "application/json", body)
}

/// Returns the request stream of a client-streaming call: `first`, then the messages in `rest`.
///
/// If `keep_open` is true, the stream stays open after the HTTP body ends, as watches require. In
/// either case, the stream ends once `response_dropped` resolves.
fn request_stream(
    first: Option<DynamicMessage>,
    mut rest: RequestReader,
    keep_open: bool,
    response_dropped: oneshot::Receiver<()>,
) -> impl Stream<Item = DynamicMessage> + Send + 'static {
    let (sender, receiver) = mpsc::channel(1);
    drop(TokioEnv::spawn(async move {
        // As in etcd's gateway, a malformed message stops the reading without reporting an error.
        while let Ok(Some(message)) = rest.next().await {
            if sender.send(message).await.is_err() {
                return;
            }
        }
        if keep_open {
            sender.closed().await;
        }
    }));
    let remaining = stream::unfold(receiver, |mut receiver| async move {
        receiver.recv().await.map(|message| (message, receiver))
    });
    // A gRPC call lives until both of its directions are dropped, so end this one with the
    // response.
    stream::iter(first)
        .chain(remaining)
        .take_until(response_dropped)
}

/// Formats a message or error of a streaming response as one line of JSON.
fn stream_line(message: Result<DynamicMessage, Status>) -> Bytes {
    let json = message.and_then(|message| to_json(&message));
    let line = match json {
        Ok(json) => [b"{\"result\":", &json[..], b"}\n"].concat(),
        Err(status) => {
            let (http, message) = (
                http_status(status.code()),
                serde_json::Value::from(status.message()).to_string(),
            );
            let (code, http, reason) = (
                status.code() as i32,
                http.as_u16(),
                http.canonical_reason().unwrap_or_default(),
            );
            let text = format!(
                "{{\"error\":{{\"grpc_code\":{code},\"http_code\":{http},\
                 \"message\":{message},\"http_status\":\"{reason}\"}}}}\n"
            );
            text.into_bytes()
        }
    };
    line.into()
}

/// Calls `method` with the JSON in `request`, and returns the response or error as JSON.
pub(super) async fn handle(
    server: &HttpServer,
    method: &MethodDescriptor,
    request: Request<Incoming>,
    slot: &Arc<Slot>,
) -> HttpResponse {
    forward(server, method, request, slot)
        .await
        .unwrap_or_else(|status| error_response(&status))
}

async fn forward(
    server: &HttpServer,
    method: &MethodDescriptor,
    request: Request<Incoming>,
    slot: &Arc<Slot>,
) -> Result<HttpResponse, Status> {
    let (head, body) = request.into_parts();
    let mut reader = RequestReader::new(body, method.input(), server.buffer_budget.clone());
    let first = reader.next().await.map_err(|status| match status.code() {
        // etcd reports a malformed message in a stream as `Unknown`.
        Code::InvalidArgument if method.is_client_streaming() => Status::unknown(status.message()),
        _ => status,
    })?;
    // Until its first message has arrived, a connection counts as idle and can be evicted.
    let busy = slot.mark_busy();
    let (drop_guard, response_dropped) = oneshot::channel();
    let requests = if method.is_client_streaming() {
        request_stream(first, reader, method.name() == "Watch", response_dropped).boxed()
    } else {
        stream::iter([first.unwrap_or_else(|| DynamicMessage::new(method.input()))]).boxed()
    };
    let mut call = tonic::Request::new(requests);
    for name in [http::header::AUTHORIZATION.as_str(), GRPC_TIMEOUT] {
        let value = head
            .headers
            .get(name)
            .and_then(|value| value.to_str().ok())
            .and_then(|value| MetadataValue::try_from(value).ok());
        if let Some(value) = value {
            call.metadata_mut().insert(name, value);
        }
    }
    let path = PathAndQuery::try_from(format!(
        "/{}/{}",
        method.parent_service().full_name(),
        method.name()
    ));
    let path = path.map_err(|e| Status::internal(e.to_string()))?;
    let mut grpc = tonic::client::Grpc::new(server.channel());
    let mut responses = grpc
        .streaming(call, path, DynamicCodec(method.output()))
        .await?
        .into_inner();
    if !method.is_server_streaming() {
        let response = responses
            .message()
            .await?
            .ok_or_else(|| Status::internal("the call ended without a response"))?;
        // Read to the end, because the gRPC status is in the trailers.
        responses.message().await?;
        return Ok(full_response(
            StatusCode::OK,
            "application/json",
            to_json(&response)?,
        ));
    }
    let lines = responses.map(move |message| {
        let _held = (&busy, &drop_guard);
        Ok(Frame::data(stream_line(message)))
    });
    let response = Response::builder().header(http::header::CONTENT_TYPE, "application/json");
    response
        .body(StreamBody::new(lines).boxed_unsync())
        .map_err(|e| Status::internal(e.to_string()))
}
