//! Forwards proposals and read index requests to the leader, over one stream per Raft group.

use super::{
    Replica, planted,
    replica::{Forwarder, timed_out},
};
use crate::{
    bug::Bug,
    member::with_deadline,
    multiplexer::{RequestStream, Silence, StreamEnd},
    mvcc::check_command,
    pb::{
        internal,
        peer::{
            Answer, ProposeReply, ProposeRequest, Question, ReadIndexReply, ReadIndexRequest,
            Refusal, answer::Answer as PeerResponse, peer_client::PeerClient,
            question::Question as PeerRequest,
        },
    },
    raft::Command,
};
use futures_util::{Stream, StreamExt};
use prost::Message as _;
use squall_env::{Env, timeout};
use squall_rpc::Channel;
use std::{future::ready, net::SocketAddr, time::Duration};
use tonic::{Code, Status, Streaming};

/// The maximum number of forwarded requests from one member that are handled concurrently.
const CONCURRENCY_MAX: usize = 4096;

/// Returns the error for a response that does not match its request.
fn unexpected_response() -> Status {
    Status::internal("invalid response from the leader")
}

impl<E: Env> Replica<E> {
    /// Forwards a proposal to the member at `addr`.
    pub(super) async fn forward_proposal(
        &self,
        addr: SocketAddr,
        request: ProposeRequest,
        within: Duration,
    ) -> Result<ProposeReply, Status> {
        match self
            .forward(addr, PeerRequest::Propose(request), within)
            .await?
        {
            PeerResponse::Proposed(reply) => Ok(reply),
            _ => Err(unexpected_response()),
        }
    }

    /// Requests a read index from the member at `addr`. The request has no effect, so it is sent
    /// once more if it has no response after an election timeout.
    pub(super) async fn forward_read_index(
        &self,
        addr: SocketAddr,
        within: Duration,
    ) -> Result<ReadIndexReply, Status> {
        let request = ReadIndexRequest {
            member: self.id,
            promised: self.log.vote_term(),
        };
        let send = |within| self.forward(addr, PeerRequest::ReadIndex(request), within);
        let repeated = async {
            E::sleep(self.election_timeout).await;
            if E::bug(Bug::LostMessageStalls) {
                return std::future::pending().await;
            }
            Box::pin(send(within)).await
        };
        let response = tokio::select! {
            biased;
            response = send(within) => response,
            Ok(response) = repeated => Ok(response),
        };
        match response? {
            PeerResponse::Index(reply) => Ok(reply),
            _ => Err(unexpected_response()),
        }
    }

    async fn forward(
        &self,
        addr: SocketAddr,
        question: PeerRequest,
        within: Duration,
    ) -> Result<PeerResponse, Status> {
        let forwarder = self
            .forwarders
            .lock()
            .expect("mutex poisoned")
            .entry(addr)
            .or_default()
            .clone();
        let open = |questions, end: StreamEnd<_, _>| {
            let stream = drive_stream(
                self.peer(addr),
                forwarder.clone(),
                questions,
                self.request_timeout,
            );
            drop(E::spawn(end.run::<E>(stream, self.request_timeout)))
        };
        if E::bug(Bug::ForwardNumberReused) {
            forwarder.reuse_numbers();
        }
        let silence = Silence::limit::<E>(self.election_timeout);
        let response = timeout::<E, _>(within, forwarder.call(question, silence, open)).await;
        response
            .map_err(|_| Status::deadline_exceeded(format!("the request to {addr} timed out")))?
    }

    /// Handles the requests that another member forwards. Responses are sent in completion order.
    pub(super) fn responses(
        self,
        questions: Streaming<Question>,
    ) -> impl Stream<Item = Result<Answer, Status>> + Send {
        let questions = questions
            .take_while(|question| ready(question.is_ok()))
            .filter_map(|question| ready(question.ok()));
        let responses = questions.map(move |Question { number, question }| {
            let replica = self.clone();
            async move {
                let response =
                    timeout::<E, _>(replica.request_timeout, replica.handle_forwarded(question))
                        .await
                        .unwrap_or_else(|_| Err(timed_out()));
                let refusal = |status: Status| {
                    PeerResponse::Refused(Refusal {
                        code: status.code().into(),
                        message: status.message().to_string(),
                    })
                };
                Ok(Answer {
                    number,
                    answer: Some(response.unwrap_or_else(refusal)),
                })
            }
        });
        responses.buffer_unordered(CONCURRENCY_MAX)
    }

    async fn handle_forwarded(
        &self,
        question: Option<PeerRequest>,
    ) -> Result<PeerResponse, Status> {
        match question {
            Some(PeerRequest::Propose(proposal)) => {
                // Validate again, because an invalid command must never enter the log.
                let command = internal::Command::decode(proposal.command.clone())
                    .map_err(|e| Status::invalid_argument(e.to_string()))?;
                let request = command
                    .request
                    .as_ref()
                    .ok_or_else(|| Status::invalid_argument("the command is empty"))?;
                check_command(request)?;
                if E::bug(Bug::StarvedWrite) && self.leader_term().is_some() {
                    planted::wait_until_log_is_idle(self).await;
                }
                let entry = self
                    .propose_as_leader(Command::received(&proposal.command))
                    .await
                    .map_err(|error| error.into_status())?;
                let committed = self.commit_notice(entry.term, entry.index);
                let applied = Some(entry.applied.to_wire());
                Ok(PeerResponse::Proposed(ProposeReply {
                    applied,
                    index: entry.index,
                    term: entry.term,
                    committed,
                }))
            }
            Some(PeerRequest::ReadIndex(requester)) => {
                let index = self
                    .read_index_as_leader(Some(requester))
                    .await
                    .map_err(|error| error.into_status())?;
                let committed = self
                    .leader_term()
                    .and_then(|term| self.commit_notice(term, index));
                Ok(PeerResponse::Index(ReadIndexReply { index, committed }))
            }
            None => Err(Status::unimplemented("unknown request type")),
        }
    }
}

/// Opens a stream to the leader. Until the stream ends, sends forwarded requests over it and
/// delivers the responses to their callers. Returns the reason for its end.
async fn drive_stream<E: Env>(
    mut peer: PeerClient<Channel<E>>,
    forwarder: Forwarder,
    questions: RequestStream<PeerRequest, PeerResponse>,
    time_limit: Duration,
) -> Status {
    let questions = questions.map(|(number, question)| Question {
        number,
        question: Some(question),
    });
    match peer.ask(with_deadline(questions, time_limit)).await {
        Err(error) => error,
        Ok(responses) => {
            let mut responses = responses.into_inner();
            loop {
                match responses.message().await {
                    Ok(Some(Answer {
                        number,
                        answer: response,
                    })) => forwarder.complete(
                        number,
                        match response {
                            Some(PeerResponse::Refused(reason)) => {
                                Err(Status::new(Code::from_i32(reason.code), reason.message))
                            }
                            Some(response) => Ok(response),
                            None => Err(unexpected_response()),
                        },
                    ),
                    // Requests in flight may have taken effect, so their outcome is unknown.
                    Ok(None) => break Status::unavailable("the stream ended without a response"),
                    Err(status) => break Status::unavailable(status.message()),
                }
            }
        }
    }
}
