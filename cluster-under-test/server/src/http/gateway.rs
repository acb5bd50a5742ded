//! etcd's JSON gateway: what comes as JSON is asked over gRPC, and answered as JSON.

use super::{
    Answer, Door,
    asked::Asked,
    messages::{Dynamic, to_json},
    plain,
};
use crate::places::Place;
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

/// Which HTTP status a gRPC status is, as etcd's gateway has it.
fn http_status(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::Cancelled => StatusCode::REQUEST_TIMEOUT,
        // Not 412: that is about headers. etcd 3.4 had it so.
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

fn refused(status: &Status) -> Answer {
    let why = serde_json::Value::from(status.message()).to_string();
    let body = format!(
        "{{\"error\":{why},\"message\":{why},\"code\":{}}}",
        status.code() as i32
    );
    plain(http_status(status.code()), "application/json", body)
}

/// What is sent: what there is first, and what comes later, while somebody listens. A watch lasts when its body has ended.
fn sent(
    first: Option<DynamicMessage>,
    mut rest: Asked,
    lasts: bool,
    listens: oneshot::Receiver<()>,
) -> impl Stream<Item = DynamicMessage> + Send + 'static {
    let (more, all) = mpsc::channel(1);
    drop(TokioEnv::spawn(async move {
        // What makes no sense there ends it, and nobody is told, as in etcd's gateway.
        while let Ok(Some(message)) = rest.next().await {
            if more.send(message).await.is_err() {
                return;
            }
        }
        if lasts {
            more.closed().await;
        }
    }));
    let later = stream::unfold(all, |mut all| async move {
        all.recv().await.map(|message| (message, all))
    });
    // A call goes on until both of its sides are dropped.
    stream::iter(first).chain(later).take_until(listens)
}

/// A line of an answer that lasts.
fn line(message: Result<DynamicMessage, Status>) -> Bytes {
    let told = message.and_then(|message| to_json(&message));
    let line = match told {
        Ok(json) => [b"{\"result\":", &json[..], b"}\n"].concat(),
        Err(status) => {
            let (http, why) = (
                http_status(status.code()),
                serde_json::Value::from(status.message()).to_string(),
            );
            let (code, http, word) = (
                status.code() as i32,
                http.as_u16(),
                http.canonical_reason().unwrap_or_default(),
            );
            let text = format!(
                "{{\"error\":{{\"grpc_code\":{code},\"http_code\":{http},\"message\":{why},\"http_status\":\"{word}\"}}}}\n"
            );
            text.into_bytes()
        }
    };
    line.into()
}

/// Asks a method, and answers as it does.
pub(super) async fn answer(
    door: &Door,
    method: &MethodDescriptor,
    request: Request<Incoming>,
    place: &Arc<Place>,
) -> Answer {
    ask(door, method, request, place)
        .await
        .unwrap_or_else(|status| refused(&status))
}

async fn ask(
    door: &Door,
    method: &MethodDescriptor,
    request: Request<Incoming>,
    place: &Arc<Place>,
) -> Result<Answer, Status> {
    let (head, body) = request.into_parts();
    let mut asked = Asked::new(body, method.input(), door.room.clone());
    let first = asked.next().await.map_err(|why| match why.code() {
        // etcd has no code for a mistake in a stream.
        Code::InvalidArgument if method.is_client_streaming() => Status::unknown(why.message()),
        _ => why,
    })?;
    // Who has not said yet what they want may have to make room.
    let busy = place.busy();
    let (until_it_ends, listens) = oneshot::channel();
    let all = match method.is_client_streaming() {
        true => sent(first, asked, method.name() == "Watch", listens).boxed(),
        false => {
            stream::iter([first.unwrap_or_else(|| DynamicMessage::new(method.input()))]).boxed()
        }
    };
    let mut call = tonic::Request::new(all);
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
    let mut grpc = tonic::client::Grpc::new(door.channel());
    let mut answers = grpc
        .streaming(call, path, Dynamic(method.output()))
        .await?
        .into_inner();
    if !method.is_server_streaming() {
        let answer = answers
            .message()
            .await?
            .ok_or_else(|| Status::internal("there was no answer"))?;
        // The status comes last.
        answers.message().await?;
        return Ok(plain(StatusCode::OK, "application/json", to_json(&answer)?));
    }
    let lines = answers.map(move |message| {
        let _held = (&busy, &until_it_ends);
        Ok(Frame::data(line(message)))
    });
    let answer = Response::builder().header(http::header::CONTENT_TYPE, "application/json");
    answer
        .body(StreamBody::new(lines).boxed_unsync())
        .map_err(|e| Status::internal(e.to_string()))
}
