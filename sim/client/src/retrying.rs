//! A gRPC client that retries on other nodes when that is safe.

use crate::{
    nodes::Nodes,
    status::{describe_status, status_to_failure},
};
use squall_env::{Env, LocalInstant};
use squall_history::{Failure, NodeId, Op, OpRequest, OpResponse, Outcome, Payload};
use squall_rpc::{
    ChannelOptions, RejectionRules,
    outcome::{Certainty, NeverSent, classify},
};
use squall_run::{
    BoxFuture, Client, ClientContext, RealContext, SimEnv, TargetTracker,
    retry::{Attempt, AttemptError, RetryError, RetryPolicy, retry},
};
use std::{future::Future, time::Duration};
use tonic::{Code, Status};

/// The service-specific part of a client, which sends one request to one node.
pub trait Stub<E: Env>: Send + 'static {
    /// The type of the operations that this stub sends.
    type Ask: OpRequest;
    /// The type of the responses that this stub returns.
    type Answer: Payload;

    /// Returns the rules that identify the gRPC statuses with which the service rejects a request
    /// before the request has any effect.
    fn refusals(&self) -> &RejectionRules;

    /// Sends the operation to the [current node](Nodes::current). `left` is the remaining time,
    /// within which the attempt must complete.
    fn attempt(
        &mut self,
        nodes: &Nodes<E>,
        request: &Self::Ask,
        left: Duration,
    ) -> impl Future<Output = Result<OpResponse<Self::Answer>, Status>> + Send;

    /// Converts the status of a rejected request to a [`Failure`]. Checkers and events can match on
    /// the failure's code, which by default is the name of the gRPC status code.
    fn failure(&self, status: &Status) -> Failure {
        status_to_failure(status)
    }

    /// Releases the stub's resources. It is called after the client's last operation.
    fn close(&mut self) {}
}

/// A client that makes attempts with a [`Stub`] until an operation succeeds, cannot be retried
/// safely, or times out.
pub struct Retrying<E: Env, S> {
    nodes: Nodes<E>,
    stub: S,
    op_timeout: Duration,
    retries: Option<u32>,
    tracker: TargetTracker,
}

impl<S: Stub<SimEnv>> Retrying<SimEnv, S> {
    /// Creates a client of a simulated cluster.
    pub fn simulated(
        context: &ClientContext,
        options: &ChannelOptions,
        stub: S,
    ) -> Box<dyn Client> {
        // The operation timeout is scaled to the links, so a quarter of it covers a round trip.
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
        let tracker = TargetTracker::new(context.members.keys().copied(), context.sink.clone());
        Box::new(Retrying {
            nodes,
            stub,
            op_timeout: context.op_timeout,
            retries: context.retries,
            tracker,
        })
    }
}

impl<E: Env, S: Stub<E>> Retrying<E, S> {
    /// Creates a client of a real cluster.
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
        let tracker = TargetTracker::new(
            (1..=context.endpoints.len() as u32).map(NodeId),
            context.sink.clone(),
        );
        Box::new(Retrying {
            nodes,
            stub,
            op_timeout: context.op_timeout,
            retries: context.retries,
            tracker,
        })
    }

    async fn execute(
        &mut self,
        request: &S::Ask,
    ) -> Result<OpResponse<S::Answer>, RetryError<Status>> {
        let timeout = self.op_timeout + request.max_duration();
        let policy = RetryPolicy {
            timeout,
            retries: self.retries,
            may_write: request.may_write(),
        };
        retry::<E, _>(
            &mut Call {
                client: self,
                request,
                timeout,
            },
            policy,
        )
        .await
    }
}

/// An operation in progress.
struct Call<'a, E: Env, S: Stub<E>> {
    client: &'a mut Retrying<E, S>,
    request: &'a S::Ask,
    /// The time allowed for all attempts together.
    timeout: Duration,
}

impl<E: Env, S: Stub<E>> Attempt for Call<'_, E, S> {
    type Output = OpResponse<S::Answer>;
    type Error = Status;

    async fn attempt(
        &mut self,
        deadline: LocalInstant,
    ) -> Result<Self::Output, AttemptError<Status>> {
        let Retrying {
            nodes,
            stub,
            tracker,
            ..
        } = &mut *self.client;
        let left = deadline.since(E::now());
        tracker.set_target(nodes.position());
        nodes.begin_attempt();
        let status = match stub.attempt(nodes, self.request, left).await {
            Ok(response) => return Ok(response),
            Err(status) => status,
        };
        let refusals = stub.refusals();
        // A failed connection proves only that the last request was not sent. An earlier request
        // of this attempt may have taken effect.
        let partly_sent = nodes.has_sent()
            && std::error::Error::source(&status).is_some_and(|source| source.is::<NeverSent>());
        if !partly_sent && refusals.is_permanent(&status) {
            return Err(AttemptError::Permanent(status));
        }
        // A node that had too little time stays current. Otherwise, dead nodes before it could use
        // up the timeout of every operation.
        let had_no_time = status.code() == Code::DeadlineExceeded && left * 2 < self.timeout;
        if !had_no_time && !(refusals.everywhere)(&status) {
            nodes.rotate();
        }
        if partly_sent || classify(&status, refusals) == Certainty::Unknown {
            Err(AttemptError::Unknown(status))
        } else {
            Err(AttemptError::Retryable(status))
        }
    }
}

impl<E: Env, S: Stub<E>> Client for Retrying<E, S> {
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        let request: &S::Ask = op
            .get()
            .expect("the operation's type must match the request type of the client stub");
        Box::pin(async move {
            match self.execute(request).await {
                Ok(answer) => Outcome::Ok(answer).untyped(),
                Err(RetryError::Failed(status)) => Outcome::Fail(self.stub.failure(&status)),
                Err(RetryError::Unknown(status)) => Outcome::Info(describe_status(&status)),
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
    use squall_run::{StreamSink, retry::RETRY_PAUSE};
    use std::fmt;

    const REFUSALS: RejectionRules = RejectionRules {
        before_proposing: &[
            (Code::FailedPrecondition, "test: not leader"),
            (Code::Unavailable, "test: unhealthy"),
        ],
        for_good: &[],
        own: "test:",
        everywhere: |status| status.message() == "test: unhealthy",
    };

    /// A test operation. The field is true for a write and false for a read.
    #[derive(Clone, Debug, PartialEq, Serialize)]
    struct TestOp(bool);

    impl fmt::Display for TestOp {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "{self:?}")
        }
    }

    impl OpRequest for TestOp {
        fn verb(&self) -> &'static str {
            "ask"
        }

        fn may_write(&self) -> bool {
            self.0
        }
    }

    /// A stub that returns prepared results in order, repeating the last one, and records which
    /// nodes it was asked to contact.
    struct ScriptedStub {
        responses: Vec<Result<u8, Status>>,
        contacted: Vec<usize>,
        /// The fraction of the remaining time that an attempt takes.
        time_fraction: f64,
    }

    impl Stub<TokioEnv> for ScriptedStub {
        type Ask = TestOp;
        type Answer = u8;

        fn refusals(&self) -> &RejectionRules {
            &REFUSALS
        }

        async fn attempt(
            &mut self,
            nodes: &Nodes<TokioEnv>,
            _ask: &TestOp,
            left: Duration,
        ) -> Result<OpResponse<u8>, Status> {
            self.contacted.push(nodes.position());
            TokioEnv::sleep(left.mul_f64(self.time_fraction)).await;
            let output = if self.responses.len() > 1 {
                self.responses.remove(0)
            } else {
                self.responses[0].clone()
            }?;
            Ok(OpResponse {
                output,
                position: None,
            })
        }
    }

    /// Returns a client for three nodes, to which it never opens a connection.
    fn client(
        ordinal: u32,
        op_timeout: Duration,
        time_fraction: f64,
        responses: Vec<Result<u8, Status>>,
    ) -> Retrying<TokioEnv, ScriptedStub> {
        let nodes = (1..=3).map(|port| ([127, 0, 0, 1], port).into());
        let nodes = Nodes::new(&RealNet, nodes, ordinal, &ChannelOptions::default());
        let tracker = TargetTracker::new((1..=3).map(NodeId), StreamSink::new(|_| {}));
        Retrying {
            nodes,
            stub: ScriptedStub {
                responses,
                contacted: vec![],
                time_fraction,
            },
            op_timeout,
            retries: None,
            tracker,
        }
    }

    #[tokio::test]
    async fn retries_only_attempts_that_had_no_effect() {
        let long = Duration::from_secs(3600);
        let not_leader = || Err(Status::failed_precondition("test: not leader"));
        let reset = || Err(Status::unavailable("connection reset"));
        let compacted = || Err(Status::out_of_range("test: compacted"));
        let unhealthy = || Err(Status::unavailable("test: unhealthy"));
        for (may_write, timeout, responses, expected, contacted) in [
            (true, long, vec![not_leader(), Ok(1)], "ok", vec![0, 1]),
            // A write that may have been sent is not retried.
            (true, long, vec![reset(), Ok(1)], "unknown", vec![0]),
            (false, long, vec![reset(), Ok(1)], "ok", vec![0, 1]),
            // A permanent rejection is not retried.
            (true, long, vec![compacted(), Ok(1)], "failed", vec![0]),
            (true, long, vec![unhealthy(), Ok(1)], "ok", vec![0, 0]),
            // After the last node, the client returns to the first.
            (
                false,
                long,
                vec![reset(), reset(), reset(), Ok(1)],
                "ok",
                vec![0, 1, 2, 0],
            ),
            // No time is left for the pause before a retry.
            (false, RETRY_PAUSE, vec![reset(), Ok(1)], "failed", vec![0]),
        ] {
            let mut client = client(0, timeout, 0.0, responses);
            let outcome = match client.execute(&TestOp(may_write)).await {
                Ok(_) => "ok",
                Err(RetryError::Failed(_)) => "failed",
                Err(RetryError::Unknown(_)) => "unknown",
            };
            assert_eq!(
                (outcome, client.stub.contacted),
                (expected, contacted),
                "writes: {may_write}"
            );
        }
    }

    #[tokio::test]
    async fn retries_stop_at_the_deadline() {
        let mut client = client(
            0,
            3 * RETRY_PAUSE,
            0.0,
            vec![Err(Status::unavailable("connection reset"))],
        );
        assert!(matches!(
            client.execute(&TestOp(false)).await,
            Err(RetryError::Failed(_))
        ));
        // Only two pauses fit. A slow machine makes fewer attempts, never more.
        assert!(
            [0, 1, 2].starts_with(&client.stub.contacted),
            "{:?}",
            client.stub.contacted
        );
    }

    #[tokio::test]
    async fn honours_the_retry_limit() {
        let refused = Err(Status::failed_precondition("test: not leader"));
        for (retries, contacted) in [(0, vec![0]), (2, vec![0, 1, 2])] {
            let mut client = client(0, Duration::from_secs(3600), 0.0, vec![refused.clone()]);
            client.retries = Some(retries);
            assert!(matches!(
                client.execute(&TestOp(true)).await,
                Err(RetryError::Failed(_))
            ));
            assert_eq!(client.stub.contacted, contacted);
        }
    }

    #[tokio::test]
    async fn stays_with_a_node_that_had_too_little_time() {
        // The first node uses most of the timeout. On a slow machine it uses all of it, with the
        // same result.
        let mut client = client(
            1,
            Duration::from_millis(500),
            0.7,
            vec![Err(Status::deadline_exceeded("no answer"))],
        );
        assert!(matches!(
            client.execute(&TestOp(false)).await,
            Err(RetryError::Failed(_))
        ));
        // The first node had the whole timeout and the second had too little, so the second is
        // current.
        assert_eq!(client.nodes.position(), 2);
    }

    /// A stub whose attempt sends `requests` requests to a server that hangs up, and then fails to
    /// connect.
    struct Resending {
        requests: u32,
    }

    impl Stub<TokioEnv> for Resending {
        type Ask = TestOp;
        type Answer = u8;

        fn refusals(&self) -> &RejectionRules {
            &REFUSALS
        }

        async fn attempt(
            &mut self,
            nodes: &Nodes<TokioEnv>,
            _ask: &TestOp,
            _left: Duration,
        ) -> Result<OpResponse<u8>, Status> {
            for _ in 0..self.requests {
                let request = tonic::codegen::http::Request::new(tonic::body::Body::empty());
                let sent = tonic::codegen::Service::call(&mut nodes.current(), request).await;
                assert!(
                    sent.is_err_and(|status| classify(&status, &REFUSALS) == Certainty::Unknown),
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
            let (stub, tracker) = (
                Resending { requests },
                TargetTracker::new([NodeId(1)], StreamSink::new(|_| {})),
            );
            let mut client = Retrying {
                nodes,
                stub,
                op_timeout: Duration::from_secs(3600),
                retries: Some(0),
                tracker,
            };
            let outcome = client.execute(&TestOp(true)).await.map(drop).unwrap_err();
            assert_eq!(
                matches!(outcome, RetryError::Failed(_)),
                definite,
                "{outcome:?}"
            );
        }
    }
}
