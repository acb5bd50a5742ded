//! The Session service, and the `squall-session` metadata that places a request in a session.

use super::Shards;
use crate::pb::{
    internal::SessionMark,
    session::{OpenRequest, OpenResponse, session_server},
};
use squall_env::Env;
use tonic::{
    Request, Response, Status,
    metadata::{Ascii, MetadataMap, MetadataValue},
};

/// The gRPC metadata key that places a request in a client session.
const HEADER: &str = "squall-session";
/// [`HEADER`] in parsed form, because a lookup by string would parse it on every request.
static NAME: http::HeaderName = http::HeaderName::from_static(HEADER);

/// Returns the metadata key and value that mark a request as number `sequence` in `session`.
///
/// The metadata also acknowledges all responses with a sequence number below `answered`. See
/// `proto/session.proto`.
pub fn session_header(
    session: u64,
    sequence: u64,
    answered: u64,
) -> (&'static str, MetadataValue<Ascii>) {
    (
        HEADER,
        format!("{session} {sequence} {answered}")
            .parse()
            .expect("digits and spaces are ASCII"),
    )
}

/// Parses a request's session metadata. Returns `None` if the request is not in a session.
pub(super) fn session_mark(metadata: &MetadataMap) -> Result<Option<SessionMark>, Status> {
    let Some(value) = metadata.as_ref().get(&NAME) else {
        return Ok(None);
    };
    let numbers = value
        .to_str()
        .unwrap_or_default()
        .split(' ')
        .map(str::parse::<u64>)
        .collect::<Result<Vec<u64>, _>>();
    match numbers.as_deref() {
        Ok([session, sequence, answered]) if answered <= sequence => Ok(Some(SessionMark {
            session: *session,
            sequence: *sequence,
            answered: *answered,
        })),
        _ => Err(Status::invalid_argument(format!(
            "squall: {HEADER} is invalid: expected three numbers, `SESSION SEQUENCE ANSWERED`, \
             with ANSWERED at most SEQUENCE"
        ))),
    }
}

/// The Session service of one node.
pub(crate) struct SessionService<E: Env> {
    pub(crate) shards: Shards<E>,
    /// The maximum number of sessions that the cluster keeps.
    pub(crate) max_sessions: u64,
}

#[tonic::async_trait]
impl<E: Env> session_server::Session for SessionService<E> {
    async fn open(&self, _: Request<OpenRequest>) -> Result<Response<OpenResponse>, Status> {
        Ok(Response::new(OpenResponse {
            session: self.shards.open_session(self.max_sessions).await?,
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_three_numbers_and_rejects_anything_else() {
        let read = |value: &str| {
            let mut metadata = MetadataMap::new();
            metadata.insert(HEADER, value.parse().unwrap());
            session_mark(&metadata)
                .map(|mark| mark.map(|m| (m.session, m.sequence, m.answered)))
                .map_err(|status| status.code())
        };
        let (name, value) = session_header(3, 7, 5);
        assert_eq!(
            (name, read(value.to_str().unwrap())),
            (HEADER, Ok(Some((3, 7, 5))))
        );
        for wrong in [
            "", "3", "3 7", "3 7 8", "3 7 5 1", "3  7 5", "-3 7 5", "a b c",
        ] {
            assert_eq!(read(wrong), Err(tonic::Code::InvalidArgument), "{wrong:?}");
        }
        assert_eq!(session_mark(&MetadataMap::new()).unwrap(), None);
    }
}
