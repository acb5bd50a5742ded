//! A gRPC client that retries on other nodes when that is safe.

use crate::{
    nodes::Nodes,
    status::{describe_status, status_to_failure},
};
use squall_env::Env;
use squall_history::{Failure, Op, OpRequest, OpResponse, Outcome, Output, Payload};
use squall_rpc::{
    ChannelOptions, RejectionRules,
    outcome::{Certainty, NeverSent, classify},
};
use squall_run::{
    BoxFuture, Client, ClientContext, RealContext, SimEnv,
    retry::{AttemptError, RetryError},
    router::{Attempted, Route, Router, Sender},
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
pub struct Retrying<E: Env, S>(Router<E, GrpcSender<E, S>>);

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
        Box::new(Retrying(Router::new(context, GrpcSender { nodes, stub })))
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
        Box::new(Retrying(Router::new(context, GrpcSender { nodes, stub })))
    }
}

struct GrpcSender<E: Env, S> {
    nodes: Nodes<E>,
    stub: S,
}

impl<E: Env, S: Stub<E>> Sender for GrpcSender<E, S> {
    type Error = Status;

    /// A stub may keep streams to its node between operations.
    const OPERATIONS_PER_NODE: Option<u64> = None;

    async fn attempt(&mut self, op: &Op, route: &mut Route) -> Attempted<Status> {
        let GrpcSender { nodes, stub } = self;
        let request = op
            .get()
            .expect("the stub must accept the workload's operations");
        nodes.begin_attempt(route.index);
        let status = match stub.attempt(nodes, request, route.timeout).await {
            Ok(OpResponse { output, position }) => {
                let output = Output::new(output);
                return Ok(OpResponse { output, position });
            }
            Err(status) => status,
        };
        let refusals = stub.refusals();
        // A failed connection proves only that the last request was not sent. An earlier request
        // of this attempt may have taken effect.
        let partly_sent = nodes.has_sent()
            && std::error::Error::source(&status).is_some_and(|source| source.is::<NeverSent>());
        if !partly_sent && refusals.is_permanent(&status) {
            route.keep_node = true;
            return Err(AttemptError::Permanent(status));
        }
        // A node that had too little time stays current. Otherwise, dead nodes before it could use
        // up the timeout of every operation.
        let had_no_time =
            status.code() == Code::DeadlineExceeded && route.timeout * 2 < route.op_timeout;
        route.keep_node = had_no_time || (refusals.everywhere)(&status);
        if partly_sent || classify(&status, refusals) == Certainty::Unknown {
            Err(AttemptError::Unknown(status))
        } else {
            Err(AttemptError::Retryable(status))
        }
    }

    fn outcome(&self, error: RetryError<Status>) -> Outcome {
        match error {
            RetryError::Failed(status) => Outcome::Fail(self.stub.failure(&status)),
            RetryError::Unknown(status) => Outcome::Info(describe_status(&status)),
        }
    }

    fn close(&mut self) {
        self.stub.close();
    }
}

impl<E: Env, S: Stub<E>> Client for Retrying<E, S> {
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        self.0.call(op)
    }

    fn close(&mut self) {
        self.0.close();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Serialize;
    use squall_env::real::{RealNet, TokioEnv};
    use squall_run::{StreamSink, retry::RETRY_PAUSE};
    use std::{fmt, sync::mpsc};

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
        contacted: mpsc::Sender<usize>,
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
            self.contacted.send(nodes.position()).unwrap();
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

    /// Returns the context of a client for three nodes, to which it never opens a connection.
    fn context(op_timeout: Duration, retries: Option<u32>) -> RealContext {
        RealContext {
            endpoints: (1..=3).map(|port| ([127, 0, 0, 1], port).into()).collect(),
            op_timeout,
            retries,
            ordinal: 3,
            sink: StreamSink::new(|_| {}),
        }
    }

    /// Returns a function that performs a write or a read, and returns its outcome and the nodes that
    /// it contacted.
    fn client(
        context: RealContext,
        time_fraction: f64,
        responses: Vec<Result<u8, Status>>,
    ) -> impl AsyncFnMut(bool) -> (&'static str, Vec<usize>) {
        let (contacted, log) = mpsc::channel();
        let stub = ScriptedStub {
            responses,
            contacted,
            time_fraction,
        };
        let mut client = Retrying::real(&RealNet, &context, &ChannelOptions::default(), stub);
        async move |may_write| {
            let outcome = match client.call(&Op::new(TestOp(may_write))).await {
                Outcome::Ok(_) => "ok",
                Outcome::Fail(_) => "failed",
                Outcome::Info(_) => "unknown",
            };
            (outcome, log.try_iter().collect())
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
            let result = client(context(timeout, None), 0.0, responses)(may_write).await;
            assert_eq!(result, (expected, contacted), "writes: {may_write}");
        }
    }

    #[tokio::test]
    async fn retries_stop_at_the_deadline() {
        let reset = vec![Err(Status::unavailable("connection reset"))];
        let (outcome, contacted) = client(context(3 * RETRY_PAUSE, None), 0.0, reset)(false).await;
        assert_eq!(outcome, "failed");
        // Only two pauses fit. A slow machine makes fewer attempts, never more.
        assert!([0, 1, 2].starts_with(&contacted), "{contacted:?}");
    }

    #[tokio::test]
    async fn honours_the_retry_limit() {
        let refused = Err(Status::failed_precondition("test: not leader"));
        for (retries, contacted) in [(0, vec![0]), (2, vec![0, 1, 2])] {
            let context = context(Duration::from_secs(3600), Some(retries));
            let result = client(context, 0.0, vec![refused.clone()])(true).await;
            assert_eq!(result, ("failed", contacted));
        }
    }

    #[tokio::test]
    async fn stays_with_a_node_that_had_too_little_time() {
        // The first node uses most of the timeout. On a slow machine it uses all of it, with the
        // same result.
        let late = vec![Err(Status::deadline_exceeded("timed out"))];
        let mut call = client(context(Duration::from_millis(500), None), 0.7, late);
        assert_eq!(call(false).await.0, "failed");
        // The first node had the whole timeout and the second had too little, so the second is
        // current.
        assert_eq!(call(true).await.1, [1]);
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
            let context = RealContext {
                endpoints: vec![listener.local_addr().unwrap()],
                ..context(Duration::from_secs(3600), Some(0))
            };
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
            let stub = Resending { requests };
            let mut client = Retrying::real(&RealNet, &context, &ChannelOptions::default(), stub);
            let outcome = client.call(&Op::new(TestOp(true))).await;
            assert_eq!(matches!(outcome, Outcome::Fail(_)), definite, "{outcome:?}");
        }
    }
}
