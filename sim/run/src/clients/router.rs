//! The client of every transport. It chooses the node for each attempt, and retries an operation
//! when that is safe.

use crate::{
    clients::{
        attribution::{self, Contacts},
        client_program::ClientProgram,
        retry::{Attempt, AttemptError, RetryError, RetryPolicy, retry},
        target_tracker::TargetTracker,
    },
    pack::{BoxFuture, Client, ClientContext, RealContext},
};
use squall_env::{Env, LocalInstant};
use squall_history::{Failure, NodeId, Op, OpResponse, Outcome};
use squall_machine::{Declined, Process};
use std::{marker::PhantomData, time::Duration};

/// The result of one attempt.
pub type Attempted<E> = Result<OpResponse, AttemptError<E>>;

/// The part of a client that makes one attempt at one node.
pub trait Sender: Send {
    /// The reason for an unsuccessful attempt.
    type Error: Send;

    /// The index, modulo the number of nodes, of the node at which client 1 starts. Each further
    /// client starts at the next node.
    const FIRST_NODE: usize = 1;

    /// The number of operations after which a client moves to the next node. With `None`, faults
    /// tend to leave all clients on the node that survived longest.
    const OPERATIONS_PER_NODE: Option<u64> = Some(32);

    /// Whether each attempt gets at least half of the operation's timeout. Attempts then start only
    /// in the first half.
    const RESERVES_TIME: bool = false;

    /// Whether an attempt may reach other nodes than [`Route::node`], as after a redirect. In a
    /// simulation, the client's traffic then determines the node that is recorded.
    const MAY_REROUTE: bool = false;

    /// Whether an attempt contacts no further node once one has served it.
    const ENDS_AT_SERVER: bool = false;

    /// Prepares for a new operation, and returns the only node that may serve it, if there is one.
    ///
    /// # Errors
    /// If the operation cannot be attempted.
    fn begin(&mut self, _op: &Op) -> Result<Option<NodeId>, Failure> {
        Ok(None)
    }

    /// Sends `op` along `route`.
    fn attempt(
        &mut self,
        op: &Op,
        route: &mut Route,
    ) -> impl Future<Output = Attempted<Self::Error>> + Send;

    /// Returns the outcome of an operation that got no response.
    fn outcome(&self, error: RetryError<Self::Error>) -> Outcome;

    /// Releases all resources, after the client's last operation.
    fn close(&mut self) {}

    /// Returns the program that makes the attempts, if there is one.
    fn program(&mut self) -> Option<&mut dyn ClientProgram> {
        None
    }
}

/// The destination and the time limit of one attempt.
#[non_exhaustive]
pub struct Route {
    /// The node to contact. A sender that used another node stores that one here.
    pub node: NodeId,
    /// The position of that node among those that the client may contact.
    pub index: usize,
    /// The time within which the attempt should end.
    pub timeout: Duration,
    /// The time allowed for all attempts together.
    pub op_timeout: Duration,
    /// A sender sets this to stay on the same node after an error.
    pub keep_node: bool,
    /// A sender sets this if it knows that `node` served the attempt, whatever the traffic shows.
    pub is_confirmed: bool,
}

/// The nodes that a client may contact, and the limits on its operations.
pub struct RouterConfig {
    tracker: TargetTracker,
    ordinal: u32,
    op_timeout: Duration,
    retries: Option<u32>,
}

impl From<&ClientContext> for RouterConfig {
    fn from(context: &ClientContext) -> RouterConfig {
        RouterConfig {
            tracker: TargetTracker::new(context.members.keys().copied(), context.sink.clone()),
            ordinal: context.ordinal,
            op_timeout: context.op_timeout,
            retries: context.retries,
        }
    }
}

impl From<&RealContext> for RouterConfig {
    fn from(context: &RealContext) -> RouterConfig {
        let nodes = (1..).map(NodeId).take(context.endpoints.len());
        RouterConfig {
            tracker: TargetTracker::new(nodes, context.sink.clone()),
            ordinal: context.ordinal,
            op_timeout: context.op_timeout,
            retries: context.retries,
        }
    }
}

/// A client that moves to the next node after each unsuccessful attempt of its [`Sender`].
pub struct Router<E, S> {
    sender: S,
    config: RouterConfig,
    /// The index of the node for the next attempt, modulo the number of nodes.
    cursor: usize,
    operations: u64,
    /// True once an attempt has succeeded at other nodes without contacting the chosen one.
    ignores_routes: bool,
    env: PhantomData<fn() -> E>,
}

impl<E: Env, S: Sender> Router<E, S> {
    /// Creates a client. `config` is usually a reference to its context.
    pub fn new(config: impl Into<RouterConfig>, sender: S) -> Router<E, S> {
        let config = config.into();
        Router {
            sender,
            cursor: (config.ordinal as usize + S::FIRST_NODE).saturating_sub(1),
            config,
            operations: 0,
            ignores_routes: false,
            env: PhantomData,
        }
    }

    /// Returns the node to record for an attempt that was directed to `chosen`.
    fn attribute(
        &mut self,
        mut contacts: Contacts,
        op: &Op,
        chosen: NodeId,
        is_ok: bool,
    ) -> Option<NodeId> {
        let has_responded = contacts
            .get(&chosen)
            .is_some_and(|it| it.exchange.is_some());
        let note = |how| {
            if has_responded && let Some(process) = Process::running() {
                process.note_declined(chosen, how);
            }
        };
        if is_ok {
            self.ignores_routes |= !contacts.is_empty() && !contacts.contains_key(&chosen);
            if !S::ENDS_AT_SERVER {
                attribution::retain_recipients(&mut contacts, op);
            }
            let server = attribution::server(&contacts);
            if contacts.contains_key(&chosen) && server.is_some_and(|server| server != chosen) {
                note(Declined::Redirected);
            }
            return server;
        }
        note(Declined::Rejected);
        (!self.ignores_routes && attribution::ended_at(&contacts, chosen)).then_some(chosen)
    }

    /// Returns the timeout that a load spike has set, if it is shorter than the usual one.
    fn short_timeout(&self) -> Option<Duration> {
        let timeout = self.config.tracker.sink.attempts().timeout;
        timeout.filter(|it| *it < self.config.op_timeout)
    }

    /// Chooses the first node for `op`, and returns the maximum number of retries.
    fn begin(&mut self, op: &Op) -> Result<Option<u32>, Failure> {
        let required = self.sender.begin(op)?;
        let required = required.or(self.config.tracker.sink.attempts().required);
        if self.short_timeout().is_none() {
            self.operations += 1;
            let is_due = |count| self.operations.is_multiple_of(count);
            self.cursor += usize::from(S::OPERATIONS_PER_NODE.is_some_and(is_due));
        }
        let Some(required) = required else {
            return Ok(self.config.retries);
        };
        let mut nodes = self.config.tracker.nodes.iter();
        self.cursor = nodes.position(|node| *node == required).ok_or(Failure {
            code: "unavailable",
            why: "the client may not contact this node".to_string(),
        })?;
        // A retry would go to the next node.
        Ok(Some(0))
    }
}

impl<E: Env, S: Sender> Client for Router<E, S> {
    fn program(&mut self) -> Option<&mut dyn ClientProgram> {
        self.sender.program()
    }

    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            let retries = match self.begin(op) {
                Ok(retries) => retries,
                Err(failure) => return Outcome::Fail(failure),
            };
            let timeout =
                self.short_timeout().unwrap_or(self.config.op_timeout) + op.max_duration();
            let reserve = timeout / 2 * u32::from(S::RESERVES_TIME);
            let policy = RetryPolicy {
                timeout: timeout - reserve,
                retries,
                may_write: op.may_write(),
            };
            let mut call = Call {
                router: self,
                op,
                timeout,
                reserve,
            };
            let result = retry::<E, _>(&mut call, policy).await;
            result.map_or_else(|error| self.sender.outcome(error), Outcome::Ok)
        })
    }

    fn close(&mut self) {
        self.sender.close();
    }
}

/// An operation in progress.
struct Call<'a, E, S> {
    router: &'a mut Router<E, S>,
    op: &'a Op,
    timeout: Duration,
    /// The part of `timeout` in which no attempt starts.
    reserve: Duration,
}

impl<E: Env, S: Sender> Attempt for Call<'_, E, S> {
    type Output = OpResponse;
    type Error = S::Error;

    async fn attempt(&mut self, last_start: LocalInstant) -> Attempted<S::Error> {
        let tracker = &mut self.router.config.tracker;
        let index = self.router.cursor % tracker.nodes.len();
        let mut route = Route {
            node: tracker.nodes[index],
            index,
            timeout: last_start.since(E::now()) + self.reserve,
            op_timeout: self.timeout,
            keep_node: false,
            is_confirmed: false,
        };
        tracker.record(route.node);
        if self.router.ignores_routes {
            // The client may be killed before the attempt ends.
            tracker.record(NodeId::NONE);
        }
        let take_contacts = || Some(S::MAY_REROUTE.then(Process::running)??.take_contacts());
        take_contacts();
        let result = self.router.sender.attempt(self.op, &mut route).await;
        if let Some(contacts) = take_contacts().filter(|_| !route.is_confirmed) {
            let node = self
                .router
                .attribute(contacts, self.op, route.node, result.is_ok());
            route.node = node.unwrap_or(NodeId::NONE);
        }
        self.router.config.tracker.record(route.node);
        let mut attempts = self.router.config.tracker.sink.attempts();
        match result {
            Ok(_) => attempts.server = Some(route.node).filter(|it| *it != NodeId::NONE),
            Err(_) => _ = attempts.first_failure.get_or_insert(route.node),
        }
        drop(attempts);
        // Such a short timeout does not show that the node has failed.
        route.keep_node |= self.router.short_timeout().is_some() && E::now() >= last_start;
        self.router.cursor += usize::from(result.is_err() && !route.keep_node);
        result
    }
}
