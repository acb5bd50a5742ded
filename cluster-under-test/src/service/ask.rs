//! What members ask of their leader all the time: to replicate a command, and up to which index a read must see. Each Raft group has one stream for all of it.

use super::{
    Replica,
    replica::{Asking, timed_out},
};
use crate::{
    Bug,
    exchange::Questions,
    member::request,
    mvcc::check_command,
    pb::{
        internal,
        peer::{
            Answer, ProposeReply, ProposeRequest, Question, ReadIndexReply, ReadIndexRequest,
            Refusal, answer::Answer as Said, peer_client::PeerClient, question::Question as Asked,
        },
    },
    raft::Command,
};
use futures_util::{Stream, StreamExt};
use openraft_rt::WatchReceiver as _;
use prost::Message as _;
use squall_env::{Env, timeout};
use squall_rpc::Channel;
use std::{future::ready, net::SocketAddr, time::Duration};
use tonic::{Code, Status, Streaming};

/// How many questions of one member are answered at a time.
const AT_ONCE: usize = 4096;

/// A planted bug: how long nothing was written before it is the turn of whoever waits.
const QUIET: Duration = Duration::from_millis(300);

/// An answer of another kind than the question.
fn nonsense() -> Status {
    Status::internal("a leader's answer that makes no sense")
}

impl<E: Env> Replica<E> {
    /// Asks the member at this address to replicate a command.
    pub(super) async fn ask_to_propose(
        &self,
        addr: SocketAddr,
        asked: ProposeRequest,
        within: Duration,
    ) -> Result<ProposeReply, Status> {
        match self.ask_member(addr, Asked::Propose(asked), within).await? {
            Said::Proposed(reply) => Ok(reply),
            _ => Err(nonsense()),
        }
    }

    /// Asks the member at this address what a read must see.
    pub(super) async fn ask_for_index(
        &self,
        addr: SocketAddr,
        within: Duration,
    ) -> Result<ReadIndexReply, Status> {
        let asked = ReadIndexRequest {
            member: self.id,
            promised: self.log.promised(),
        };
        match self
            .ask_member(addr, Asked::ReadIndex(asked), within)
            .await?
        {
            Said::Index(reply) => Ok(reply),
            _ => Err(nonsense()),
        }
    }

    async fn ask_member(
        &self,
        addr: SocketAddr,
        question: Asked,
        within: Duration,
    ) -> Result<Said, Status> {
        let asking = self
            .asking
            .lock()
            .expect("no panic under this lock")
            .entry(addr)
            .or_default()
            .clone();
        let open = |questions| {
            drop(E::spawn(converse(
                self.peer(addr),
                asking.clone(),
                questions,
                self.patience,
            )))
        };
        let answer = timeout::<E, _>(within, asking.ask(question, open)).await;
        answer.map_err(|_| Status::deadline_exceeded(format!("no answer from {addr} in time")))?
    }

    /// Answers what another member asks, as soon as each answer is known.
    pub(super) fn answers(
        self,
        questions: Streaming<Question>,
    ) -> impl Stream<Item = Result<Answer, Status>> + Send {
        let questions = questions
            .take_while(|question| ready(question.is_ok()))
            .filter_map(|question| ready(question.ok()));
        let answers = questions.map(move |Question { number, question }| {
            let replica = self.clone();
            async move {
                let answer = timeout::<E, _>(replica.patience, replica.answer(question))
                    .await
                    .unwrap_or_else(|_| Err(timed_out()));
                let refusal = |status: Status| {
                    Said::Refused(Refusal {
                        code: status.code().into(),
                        message: status.message().to_string(),
                    })
                };
                Ok(Answer {
                    number,
                    answer: Some(answer.unwrap_or_else(refusal)),
                })
            }
        });
        answers.buffer_unordered(AT_ONCE)
    }

    async fn answer(&self, question: Option<Asked>) -> Result<Said, Status> {
        match question {
            Some(Asked::Propose(asked)) => {
                // What makes no sense must not get into the log.
                let command = internal::Command::decode(asked.command.clone())
                    .map_err(|e| Status::invalid_argument(e.to_string()))?;
                let request = command
                    .request
                    .as_ref()
                    .ok_or_else(|| Status::invalid_argument("an empty command"))?;
                check_command(request)?;
                if E::bug(Bug::StarvedWrite) && self.leads().is_some() {
                    self.until_nobody_writes().await;
                }
                let written = self
                    .propose_here(Command::received(&asked.command))
                    .await
                    .map_err(|refused| refused.status())?;
                let committed = self.committed(written.term, written.index);
                let applied = Some(written.applied.to_wire());
                Ok(Said::Proposed(ProposeReply {
                    applied,
                    index: written.index,
                    term: written.term,
                    committed,
                }))
            }
            Some(Asked::ReadIndex(asker)) => {
                let index = self
                    .read_index_here(Some(asker))
                    .await
                    .map_err(|refused| refused.status())?;
                let committed = self.leads().and_then(|term| self.committed(term, index));
                Ok(Said::Index(ReadIndexReply { index, committed }))
            }
            None => Err(Status::unimplemented(
                "a question that this member does not know",
            )),
        }
    }

    /// A planted bug: who waits here has no place in a line.
    async fn until_nobody_writes(&self) {
        let last = || self.raft.metrics().borrow_watched().last_log_index;
        loop {
            let before = last();
            E::sleep(QUIET).await;
            if last() == before {
                return;
            }
        }
    }
}

/// Asks over one stream, until it ends.
async fn converse<E: Env>(
    mut peer: PeerClient<Channel<E>>,
    asking: Asking,
    questions: Questions<Asked, Said>,
    patience: Duration,
) {
    let questions = questions.map(|(number, question)| Question {
        number,
        question: Some(question),
    });
    let why = match peer.ask(request(questions, patience)).await {
        Err(refused) => refused,
        Ok(answers) => {
            let mut answers = answers.into_inner();
            loop {
                match answers.message().await {
                    Ok(Some(Answer { number, answer })) => asking.answered(
                        number,
                        match answer {
                            Some(Said::Refused(why)) => {
                                Err(Status::new(Code::from_i32(why.code), why.message))
                            }
                            Some(answer) => Ok(answer),
                            None => Err(nonsense()),
                        },
                    ),
                    // Whatever was under way may have been done.
                    Ok(None) => break Status::unavailable("the stream ended without an answer"),
                    Err(status) => break Status::unavailable(status.message()),
                }
            }
        }
    };
    asking.ended(&why);
}
