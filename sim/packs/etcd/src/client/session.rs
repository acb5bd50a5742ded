//! Sends requests in client sessions, in which the cluster applies each request at most once.
//!
//! A request is resent while its outcome is unknown. It can also be resent after a response, to
//! test that the cluster deduplicates it.

use super::{EtcdClient, kv::SendOptions};
use crate::failure::failure;
use squall_client::{Nodes, describe_status, request_with_timeout};
use squall_cluster::{
    REFUSALS,
    pb::session::{OpenRequest, session_client::SessionClient},
    session_header,
};
use squall_env::{Env, LocalInstant};
use squall_etcd_model::ops::{Answer, Op, Output, SESSION_NOT_FOUND};
use squall_rpc::outcome::{Certainty, classify};
use std::time::Duration;
use tonic::{Code, Status};

/// Returns the time after which a request is resent: 60% of the operation's timeout. The earlier
/// attempt may still be in flight.
fn attempt_timeout(op_timeout: Duration) -> Duration {
    op_timeout * 3 / 5
}

/// The delay between attempts.
const RESEND_DELAY: Duration = Duration::from_millis(25);

pub(super) struct OpenSession {
    session: u64,
    /// The sequence number of the latest request. All earlier requests are finished.
    sequence: u64,
}

/// The results of all attempts to send one request.
#[derive(Default)]
struct Attempts {
    sent: u32,
    responses: u32,
    first: Option<Answer>,
    /// True if an attempt may have been applied although no response was received.
    maybe_applied: bool,
}

impl Attempts {
    /// Records a response. If it differs from the first response to this request, returns a
    /// description of the new response.
    fn record_response(&mut self, answer: Answer) -> Option<String> {
        self.responses += 1;
        match &self.first {
            None => self.first = Some(answer),
            Some(first) if *first != answer => {
                let revision = answer
                    .position
                    .map_or(String::new(), |revision| format!(" at revision {revision}"));
                return Some(format!("{}{revision}", answer.output));
            }
            Some(_) => {}
        }
        None
    }

    /// Returns the operation's result, which is the first response, or `None` if there was no
    /// response. `mismatch` describes a later response that differed.
    fn take_result(&mut self, mismatch: Option<String>) -> Option<Answer> {
        let Answer { output, position } = self.first.take()?;
        Some(Answer {
            output: Output::Once {
                output: Box::new(output),
                sent: self.sent,
                then: mismatch,
            },
            position,
        })
    }
}

/// Opens a session, trying each node in turn until `deadline`. An error is a definite failure,
/// because the operation itself has not been sent.
async fn open_session<E: Env>(
    nodes: &mut Nodes<E>,
    deadline: LocalInstant,
    per_attempt: Duration,
) -> Result<OpenSession, Status> {
    loop {
        let time_left = deadline.since(E::now());
        let request = request_with_timeout(time_left.min(per_attempt), OpenRequest {});
        let status = match SessionClient::new(nodes.current()).open(request).await {
            Ok(reply) => {
                return Ok(OpenSession {
                    session: reply.into_inner().session,
                    sequence: 0,
                });
            }
            Err(status) => status,
        };
        if status.code() == Code::Unimplemented || E::now() + RESEND_DELAY >= deadline {
            return Err(Status::not_found(format!(
                "cannot open a session: {}",
                describe_status(&status)
            )));
        }
        nodes.rotate();
        E::sleep(RESEND_DELAY).await;
    }
}

impl EtcdClient {
    /// Sends `op` repeatedly until `wanted_responses` responses have arrived. Uses the current
    /// session, or a new one if `new_session` is true.
    ///
    /// Stops early if time runs out, the request is rejected or two responses differ. A request
    /// without any response may still have been applied.
    pub(super) async fn send_in_session<E: Env>(
        &mut self,
        nodes: &Nodes<E>,
        op: &Op,
        (wanted_responses, new_session): (u32, bool),
        time_left: Duration,
    ) -> Result<Answer, Status> {
        let (mut nodes, deadline) = (nodes.clone(), E::now() + time_left);
        let per_attempt = attempt_timeout(self.op_timeout);
        let mut open = match self.session.take().filter(|_| !new_session) {
            Some(open) => open,
            None => open_session(&mut nodes, deadline, per_attempt).await?,
        };
        open.sequence += 1;
        let session = Some(session_header(open.session, open.sequence, open.sequence));
        self.session = Some(open);
        let mut attempts = Attempts::default();
        loop {
            attempts.sent += 1;
            let options = SendOptions {
                session: session.clone(),
                ..SendOptions::with_timeout(deadline.since(E::now()).min(per_attempt))
            };
            let error = match self.send_kv(&nodes, op, options).await {
                Ok(answer) => {
                    let mismatch = attempts.record_response(answer);
                    if mismatch.is_some() || attempts.responses >= wanted_responses {
                        return attempts
                            .take_result(mismatch)
                            .ok_or_else(|| Status::internal("no response was recorded"));
                    }
                    None
                }
                Err(status) => Some(status),
            };
            if let Some(status) = error {
                let session_expired = failure(&status).code == SESSION_NOT_FOUND;
                if session_expired {
                    self.session = None;
                }
                let rejected = matches!(
                    status.code(),
                    Code::OutOfRange | Code::InvalidArgument | Code::NotFound | Code::Unimplemented
                );
                let definite = classify(&status, &REFUSALS) == Certainty::Definite;
                attempts.maybe_applied |= !definite;
                // If the request itself is invalid, earlier attempts were rejected too. This does
                // not hold for an expired session, which has no record of earlier attempts.
                let is_final = definite && rejected;
                if is_final || E::now() + RESEND_DELAY >= deadline {
                    return match attempts.take_result(None) {
                        Some(answer) => Ok(answer),
                        None if attempts.maybe_applied && (session_expired || !is_final) => {
                            Err(Status::unknown(format!(
                                "an earlier attempt may have been applied: {}",
                                describe_status(&status)
                            )))
                        }
                        None => Err(status),
                    };
                }
            }
            // Resend to another node, which must also recognize the duplicate.
            nodes.rotate();
            E::sleep(RESEND_DELAY).await;
        }
    }
}
