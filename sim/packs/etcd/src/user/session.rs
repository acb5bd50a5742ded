//! Requests in sessions: sent again while nobody knows what became of them, and once more for the sake of it.

use super::{User, kv::Sending};
use crate::refusals::failure;
use squall_client::{Nodes, within, words};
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

/// How long one attempt may take before the request is sent again: 60% of the operation's timeout. The first one may still be in flight.
fn attempt_timeout(op_timeout: Duration) -> Duration {
    op_timeout * 3 / 5
}

/// The pause before it is sent again.
const AGAIN: Duration = Duration::from_millis(25);

/// A session that the client has open.
pub(super) struct Open {
    session: u64,
    /// The number of its last request. All before that are done with.
    sequence: u64,
}

/// What became of a request so far.
#[derive(Default)]
struct Sent {
    times: u32,
    answered: u32,
    first: Option<Answer>,
    /// Whether one of them may have been carried out unseen.
    perhaps: bool,
}

impl Sent {
    /// The first answer is what the client was told; a later one must be the same.
    fn is_answered(&mut self, answer: Answer) -> Option<String> {
        self.answered += 1;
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

    /// How it ended, if it was ever answered.
    fn told(&mut self, then: Option<String>) -> Option<Answer> {
        let Answer { output, position } = self.first.take()?;
        Some(Answer {
            output: Output::Once {
                output: Box::new(output),
                sent: self.times,
                then,
            },
            position,
        })
    }
}

/// Opens a session, at whichever node does so. What was to be asked in it was not asked.
async fn opened<E: Env>(
    nodes: &mut Nodes<E>,
    deadline: LocalInstant,
    per_attempt: Duration,
) -> Result<Open, Status> {
    loop {
        let left = deadline.since(E::now());
        let ask = within(left.min(per_attempt), OpenRequest {});
        let status = match SessionClient::new(nodes.current()).open(ask).await {
            Ok(reply) => {
                return Ok(Open {
                    session: reply.into_inner().session,
                    sequence: 0,
                });
            }
            Err(status) => status,
        };
        if status.code() == Code::Unimplemented || E::now() + AGAIN >= deadline {
            return Err(Status::not_found(format!(
                "no session was opened: {}",
                words(&status)
            )));
        }
        nodes.rotate();
        E::sleep(AGAIN).await;
    }
}

impl User {
    /// Sends it until it was answered so often; a request that was never answered may have happened.
    pub(super) async fn once<E: Env>(
        &mut self,
        nodes: &Nodes<E>,
        op: &Op,
        (answers, anew): (u32, bool),
        left: Duration,
    ) -> Result<Answer, Status> {
        let (mut nodes, deadline) = (nodes.clone(), E::now() + left);
        let per_attempt = attempt_timeout(self.op_timeout);
        let mut open = match self.session.take().filter(|_| !anew) {
            Some(open) => open,
            None => opened(&mut nodes, deadline, per_attempt).await?,
        };
        open.sequence += 1;
        let session = Some(session_header(open.session, open.sequence, open.sequence));
        self.session = Some(open);
        let mut sent = Sent::default();
        loop {
            sent.times += 1;
            let how = Sending {
                session: session.clone(),
                ..Sending::within(deadline.since(E::now()).min(per_attempt))
            };
            let why = match self.keys(&nodes, op, how).await {
                Ok(answer) => {
                    let then = sent.is_answered(answer);
                    if then.is_some() || sent.answered >= answers {
                        return sent
                            .told(then)
                            .ok_or_else(|| Status::internal("an answer that is none"));
                    }
                    None
                }
                Err(status) => Some(status),
            };
            if let Some(status) = why {
                let is_gone = failure(&status).code == SESSION_NOT_FOUND;
                if is_gone {
                    self.session = None;
                }
                let refused = matches!(
                    status.code(),
                    Code::OutOfRange | Code::InvalidArgument | Code::NotFound | Code::Unimplemented
                );
                let certain = classify(&status, &REFUSALS) == Certainty::Definite;
                sent.perhaps |= !certain;
                // Refused for what it asks: it was so the first time, too. A closed session knows nothing of the first time.
                let is_over = certain && refused;
                if is_over || E::now() + AGAIN >= deadline {
                    return match sent.told(None) {
                        Some(answer) => Ok(answer),
                        None if sent.perhaps && (is_gone || !is_over) => {
                            Err(Status::unknown(format!("sent before: {}", words(&status))))
                        }
                        None => Err(status),
                    };
                }
            }
            // Another node must know of it, too.
            nodes.rotate();
            E::sleep(AGAIN).await;
        }
    }
}
