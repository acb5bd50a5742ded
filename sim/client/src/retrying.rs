//! A client that tries elsewhere while it is certain that nothing happened.

use crate::{
    nodes::Nodes,
    refusal::{failure, words},
};
use squall_env::{Env, LocalInstant};
use squall_history::{Answer, Ask, Body, Failure, NodeId, Op, Outcome};
use squall_rpc::{
    ChannelOptions, Refusals,
    outcome::{Certainty, NeverSent, classify},
};
use squall_run::{BoxFuture, Client, ClientContext, RealContext, SimEnv, Whom};
use std::{future::Future, time::Duration};
use tonic::{Code, Status};

/// The pause before a refused operation is tried at the next node.
const RETRY: Duration = Duration::from_millis(25);

/// How a service is asked.
pub trait Stub<E: Env>: Send + 'static {
    /// What is asked.
    type Ask: Ask;
    /// What is answered.
    type Answer: Body;

    /// How the service refuses what it has not begun.
    fn refusals(&self) -> &Refusals;

    /// Asks the node that is [preferred](Nodes::current), within the time that is left.
    fn attempt(
        &mut self,
        nodes: &Nodes<E>,
        ask: &Self::Ask,
        left: Duration,
    ) -> impl Future<Output = Result<Answer<Self::Answer>, Status>> + Send;

    /// What a refusal is, in a word that checkers and events may compare: gRPC's code, unless it says otherwise.
    fn failure(&self, status: &Status) -> Failure {
        failure(status)
    }

    /// It is asked nothing more.
    fn close(&mut self) {}
}

/// How an operation ended that was not answered.
#[derive(Debug)]
enum Unanswered {
    /// It certainly did not happen.
    Failed(Status),
    /// Nobody knows.
    Unknown(Status),
}

/// A client: nodes, how they are asked, and how long an operation may take.
pub struct Retrying<E: Env, S> {
    nodes: Nodes<E>,
    stub: S,
    op_timeout: Duration,
    retries: Option<u32>,
    whom: Whom,
}

impl<S: Stub<SimEnv>> Retrying<SimEnv, S> {
    /// A client in the simulation.
    pub fn simulated(
        context: &ClientContext,
        options: &ChannelOptions,
        stub: S,
    ) -> Box<dyn Client> {
        // The operation timeout is scaled to the links, so a quarter of it always covers a round trip.
        let round_trip = context.op_timeout / 4;
        let (dial_timeout, ping_timeout) = (
            options.dial_timeout.max(round_trip),
            options.ping_timeout.max(round_trip),
        );
        let options = ChannelOptions {
            dial_timeout,
            ping_timeout,
            ..options.clone()
        };
        let nodes = Nodes::new(
            &context.net,
            context.members.values().copied(),
            context.ordinal,
            &options,
        );
        let whom = Whom::new(context.members.keys().copied(), context.sink.clone());
        Box::new(Retrying {
            nodes,
            stub,
            op_timeout: context.op_timeout,
            retries: context.retries,
            whom,
        })
    }
}

impl<E: Env, S: Stub<E>> Retrying<E, S> {
    /// A client of a cluster that really runs.
    pub fn real(
        net: &E::Net,
        context: &RealContext,
        options: &ChannelOptions,
        stub: S,
    ) -> Box<dyn Client> {
        let nodes = Nodes::new(
            net,
            context.endpoints.iter().copied(),
            context.ordinal,
            options,
        );
        let whom = Whom::new(
            (1..=context.endpoints.len() as u32).map(NodeId),
            context.sink.clone(),
        );
        Box::new(Retrying {
            nodes,
            stub,
            op_timeout: context.op_timeout,
            retries: context.retries,
            whom,
        })
    }

    /// Asks until it is certain how the operation ended, or time is up.
    ///
    /// Of an operation that changes nothing it is certain that it changed nothing, whatever became of it.
    async fn persist(&mut self, ask: &S::Ask) -> Result<Answer<S::Answer>, Unanswered> {
        let patience = self.op_timeout + ask.max_duration();
        let deadline: LocalInstant = E::now() + patience;
        let mut retries = self.retries;
        loop {
            let left = deadline.since(E::now());
            self.whom.at(self.nodes.position());
            self.nodes.begin_attempt();
            let status = match self.stub.attempt(&self.nodes, ask, left).await {
                Ok(answer) => return Ok(answer),
                Err(status) => status,
            };
            let refusals = self.stub.refusals();
            // A failed connection proves only that the last request was not sent. An earlier one of this attempt may have taken effect.
            let partly_sent = self.nodes.has_sent()
                && std::error::Error::source(&status)
                    .is_some_and(|source| source.is::<NeverSent>());
            let certainty = if partly_sent {
                Certainty::Unknown
            } else {
                classify(&status, refusals)
            };
            if !partly_sent && refusals.is_for_good(&status) {
                return Err(Unanswered::Failed(status));
            }
            // Whoever had too little time left to answer is asked first the next time: with many dead nodes before it,
            // it would never have its turn.
            let had_no_time = status.code() == Code::DeadlineExceeded && left * 2 < patience;
            if !had_no_time && !(refusals.everywhere)(&status) {
                self.nodes.rotate();
            }
            if certainty == Certainty::Unknown && ask.may_write() {
                return Err(Unanswered::Unknown(status));
            }
            if retries == Some(0) || E::now() + RETRY >= deadline {
                return Err(Unanswered::Failed(status));
            }
            retries = retries.map(|left| left - 1);
            E::sleep(RETRY).await;
        }
    }
}

impl<E: Env, S: Stub<E>> Client for Retrying<E, S> {
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        let ask: &S::Ask = op
            .get()
            .expect("clients of a service are asked what its workloads ask");
        Box::pin(async move {
            match self.persist(ask).await {
                Ok(answer) => Outcome::Ok(answer).untyped(),
                Err(Unanswered::Failed(status)) => Outcome::Fail(self.stub.failure(&status)),
                Err(Unanswered::Unknown(status)) => Outcome::Info(words(&status)),
            }
        })
    }

    fn close(&mut self) {
        self.stub.close();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Serialize;
    use squall_env::real::{RealNet, TokioEnv};
    use squall_run::StreamSink;
    use std::fmt;

    const OURS: Refusals = Refusals {
        before_proposing: &[
            (Code::FailedPrecondition, "ours: not leader"),
            (Code::Unavailable, "ours: unhealthy"),
        ],
        for_good: &[],
        own: "ours:",
        everywhere: |status| status.message() == "ours: unhealthy",
    };

    /// Whether it may write.
    #[derive(Clone, Debug, PartialEq, Serialize)]
    struct Question(bool);

    impl fmt::Display for Question {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "{self:?}")
        }
    }

    impl Ask for Question {
        fn verb(&self) -> &'static str {
            "ask"
        }

        fn may_write(&self) -> bool {
            self.0
        }
    }

    /// What it is told, in order, and whom it asked.
    struct Told {
        answers: Vec<Result<u8, Status>>,
        asked: Vec<usize>,
        /// Of the time that is left, how much an attempt takes.
        takes: f64,
    }

    impl Stub<TokioEnv> for Told {
        type Ask = Question;
        type Answer = u8;

        fn refusals(&self) -> &Refusals {
            &OURS
        }

        async fn attempt(
            &mut self,
            nodes: &Nodes<TokioEnv>,
            _ask: &Question,
            left: Duration,
        ) -> Result<Answer<u8>, Status> {
            self.asked.push(nodes.position());
            TokioEnv::sleep(left.mul_f64(self.takes)).await;
            let output = if self.answers.len() > 1 {
                self.answers.remove(0)
            } else {
                self.answers[0].clone()
            }?;
            Ok(Answer {
                output,
                position: None,
            })
        }
    }

    /// A client of three nodes that are never dialled.
    fn client(
        ordinal: u32,
        op_timeout: Duration,
        takes: f64,
        answers: Vec<Result<u8, Status>>,
    ) -> Retrying<TokioEnv, Told> {
        let nodes = (1..=3).map(|port| ([127, 0, 0, 1], port).into());
        let nodes = Nodes::new(&RealNet, nodes, ordinal, &ChannelOptions::default());
        let whom = Whom::new((1..=3).map(NodeId), StreamSink::new(|_| {}));
        Retrying {
            nodes,
            stub: Told {
                answers,
                asked: vec![],
                takes,
            },
            op_timeout,
            retries: None,
            whom,
        }
    }

    #[tokio::test]
    async fn it_is_asked_again_only_while_it_is_certain_that_nothing_happened() {
        let long = Duration::from_secs(3600);
        let not_leader = || Err(Status::failed_precondition("ours: not leader"));
        let reset = || Err(Status::unavailable("connection reset"));
        let of_the_past = || Err(Status::out_of_range("ours: the past is gone"));
        let unhealthy = || Err(Status::unavailable("ours: unhealthy"));
        for (may_write, patience, answers, word, asked) in [
            (true, long, vec![not_leader(), Ok(1)], "ok", vec![0, 1]),
            // Who was on the way to change something is not asked twice.
            (true, long, vec![reset(), Ok(1)], "unknown", vec![0]),
            (false, long, vec![reset(), Ok(1)], "ok", vec![0, 1]),
            // It would be refused again, and another node would say the same.
            (true, long, vec![of_the_past(), Ok(1)], "failed", vec![0]),
            (true, long, vec![unhealthy(), Ok(1)], "ok", vec![0, 0]),
            // It goes through all nodes, and starts over.
            (
                false,
                long,
                vec![reset(), reset(), reset(), Ok(1)],
                "ok",
                vec![0, 1, 2, 0],
            ),
            // No time is left for the pause before a retry.
            (false, RETRY, vec![reset(), Ok(1)], "failed", vec![0]),
        ] {
            let mut client = client(0, patience, 0.0, answers);
            let ended = match client.persist(&Question(may_write)).await {
                Ok(_) => "ok",
                Err(Unanswered::Failed(_)) => "failed",
                Err(Unanswered::Unknown(_)) => "unknown",
            };
            assert_eq!(
                (ended, client.stub.asked),
                (word, asked),
                "writes: {may_write}"
            );
        }
    }

    #[tokio::test]
    async fn retries_stop_at_the_deadline() {
        let mut client = client(
            0,
            3 * RETRY,
            0.0,
            vec![Err(Status::unavailable("connection reset"))],
        );
        assert!(matches!(
            client.persist(&Question(false)).await,
            Err(Unanswered::Failed(_))
        ));
        // Only two pauses fit. A slow machine makes fewer attempts, never more.
        assert!(
            [0, 1, 2].starts_with(&client.stub.asked),
            "{:?}",
            client.stub.asked
        );
    }

    #[tokio::test]
    async fn it_is_asked_again_as_often_as_it_may_be() {
        let refused = Err(Status::failed_precondition("ours: not leader"));
        for (retries, asked) in [(0, vec![0]), (2, vec![0, 1, 2])] {
            let mut client = client(0, Duration::from_secs(3600), 0.0, vec![refused.clone()]);
            client.retries = Some(retries);
            assert!(matches!(
                client.persist(&Question(true)).await,
                Err(Unanswered::Failed(_))
            ));
            assert_eq!(client.stub.asked, asked);
        }
    }

    #[tokio::test]
    async fn who_had_too_little_time_is_asked_first_the_next_time() {
        // The first node takes most of the time. If the machine is slow it takes all of it, with the same result.
        let mut client = client(
            1,
            Duration::from_millis(500),
            0.7,
            vec![Err(Status::deadline_exceeded("no answer"))],
        );
        assert!(matches!(
            client.persist(&Question(false)).await,
            Err(Unanswered::Failed(_))
        ));
        // The first one had all of it, and the second one too little.
        assert_eq!(client.nodes.position(), 2);
    }

    /// Sends `requests` requests to a server that hangs up, then fails to connect.
    struct Resending {
        requests: u32,
    }

    impl Stub<TokioEnv> for Resending {
        type Ask = Question;
        type Answer = u8;

        fn refusals(&self) -> &Refusals {
            &OURS
        }

        async fn attempt(
            &mut self,
            nodes: &Nodes<TokioEnv>,
            _ask: &Question,
            _left: Duration,
        ) -> Result<Answer<u8>, Status> {
            for _ in 0..self.requests {
                let request = tonic::codegen::http::Request::new(tonic::body::Body::empty());
                let sent = tonic::codegen::Service::call(&mut nodes.current(), request).await;
                assert!(
                    sent.is_err_and(|status| classify(&status, &OURS) == Certainty::Unknown),
                    "the request must reach the server"
                );
            }
            Err(squall_rpc::outcome::never_sent(
                Code::Unavailable,
                "connection refused".to_string(),
            ))
        }
    }

    #[tokio::test]
    async fn a_refused_connection_is_definite_only_if_the_attempt_sent_nothing() {
        use tokio::io::AsyncReadExt as _;
        for (requests, definite) in [(0, true), (1, false)] {
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            let nodes = Nodes::new(
                &RealNet,
                [listener.local_addr().unwrap()],
                0,
                &ChannelOptions::default(),
            );
            drop(TokioEnv::spawn(async move {
                // The connection preface and the start of the first frame.
                listener
                    .accept()
                    .await
                    .unwrap()
                    .0
                    .read_exact(&mut [0; 25])
                    .await
                    .unwrap();
            }));
            let (stub, whom) = (
                Resending { requests },
                Whom::new([NodeId(1)], StreamSink::new(|_| {})),
            );
            let mut client = Retrying {
                nodes,
                stub,
                op_timeout: Duration::from_secs(3600),
                retries: Some(0),
                whom,
            };
            let ended = client.persist(&Question(true)).await.map(drop).unwrap_err();
            assert_eq!(
                matches!(ended, Unanswered::Failed(_)),
                definite,
                "{ended:?}"
            );
        }
    }
}
