//! Sends single attempts to chosen nodes, and distinguishes an error from a rejection by design.

use crate::{
    clients::driver::Driver,
    pack::{Client, StreamSink},
    service_events::Repetition,
};
use squall_collections::DynSort;
use squall_env::Env;
use squall_history::{ErrorSample, NodeId, Outcome};
use squall_machine::SimEnv;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// A request that has failed, with the results of its repetitions.
pub(super) struct Suspect {
    /// The index of the request.
    request: usize,
    pub(super) sample: ErrorSample,
}

impl Suspect {
    pub(super) fn is_like(&self, other: &Suspect) -> bool {
        (self.request, self.sample.node) == (other.request, other.sample.node)
    }

    /// Forgets the results so far.
    pub(super) fn clear(&mut self) {
        (self.sample.count, self.sample.failed_at) = Default::default();
    }
}

/// An error that no leader or shard explains.
struct Error {
    node: NodeId,
    message: String,
    /// True if the node failed twice, and others served the request.
    is_local: bool,
}

pub(super) struct Sampler {
    client: Box<dyn Client>,
    sink: StreamSink,
    driver: Driver<SimEnv>,
    nodes: Vec<NodeId>,
    requests: Vec<Repetition>,
    /// The pause before each request.
    pub(super) pause: Duration,
    /// The number of times that each request has been sent.
    turns: Vec<usize>,
    /// The node that last served each operation that only one node serves.
    leaders: BTreeMap<&'static str, NodeId>,
}

impl Sampler {
    pub(super) fn new(
        client: Box<dyn Client>,
        sink: StreamSink,
        driver: Driver<SimEnv>,
        nodes: Vec<NodeId>,
        requests: Vec<Repetition>,
    ) -> Sampler {
        // The requests of one operation start at different nodes.
        let mut counts = BTreeMap::new();
        let first_turn = |request: &Repetition| {
            let count = counts.entry(request.operation).or_insert(0);
            *count += 1;
            *count
        };
        Sampler {
            turns: requests.iter().map(first_turn).collect(),
            client,
            sink,
            driver,
            nodes,
            requests,
            pause: Duration::ZERO,
            leaders: BTreeMap::new(),
        }
    }

    pub(super) fn request_count(&self) -> usize {
        self.requests.len()
    }

    pub(super) fn node_count(&self) -> usize {
        self.nodes.len()
    }

    pub(super) fn close(&mut self) {
        self.client.close();
    }

    /// Sends a request to `node`. Returns the node that served it, or the error.
    async fn attempt(&mut self, request: usize, node: NodeId) -> Result<NodeId, String> {
        let op = self.driver.renewed(&self.requests[request].op);
        self.sink.attempts().steer(node);
        match self.driver.send_late(&mut *self.client, &op).await {
            Outcome::Ok(_) => Ok(self.sink.attempts().server.unwrap_or(node)),
            Outcome::Fail(failure) => Err(failure.why),
            Outcome::Info(why) => Err(why),
        }
    }

    /// Sends a request to the next node. A failure there is not an error if exactly one other node serves
    /// the request, as a leader or a shard does, unless its operation is known to be `shared`.
    async fn send(&mut self, request: usize, shared: &BTreeSet<&str>) -> Option<Error> {
        let operation = self.requests[request].operation;
        self.turns[request] += 1;
        let next = self.nodes[self.turns[request] % self.nodes.len()];
        let node = self.leaders.get(operation).copied().unwrap_or(next);
        let message = self.attempt(request, node).await.err()?;
        let (mut servers, mut others) = (BTreeSet::new(), self.nodes.clone());
        others.retain(|other| *other != node);
        for other in others {
            if servers.len() < 2 {
                servers.extend(self.attempt(request, other).await);
            }
        }
        let is_local = !servers.is_empty() && self.attempt(request, node).await != Ok(node);
        if is_local && servers.len() == 1 && !shared.contains(operation) {
            self.leaders.insert(operation, servers.pop_first()?);
            return None;
        }
        Some(Error {
            node,
            message,
            is_local,
        })
    }

    fn suspect(&self, request: usize, node: Option<NodeId>) -> Suspect {
        let Repetition { operation, key, .. } = &self.requests[request];
        let sample = ErrorSample {
            operation: operation.to_string(),
            key: key.clone(),
            node,
            ..ErrorSample::default()
        };
        Suspect { request, sample }
    }

    /// Sends a request for the first time, and returns it if it failed.
    pub(super) async fn explore(
        &mut self,
        request: usize,
        shared: &BTreeSet<&str>,
    ) -> Option<Suspect> {
        let error = self.send(request, shared).await?;
        Some(self.suspect(request, error.is_local.then_some(error.node)))
    }

    /// Sends a suspect's request again, and counts the result.
    pub(super) async fn repeat(&mut self, Suspect { request, sample }: &mut Suspect) {
        SimEnv::sleep(self.pause).await;
        let error = match sample.node {
            Some(node) => (self.attempt(*request, node).await.err()).map(|why| (node, why)),
            None => (self.send(*request, &BTreeSet::new()).await).map(|it| (it.node, it.message)),
        };
        sample.count.add(error.is_some());
        if let Some((node, message)) = error {
            sample.error = message;
            if !sample.failed_at.contains(&node) {
                sample.failed_at.push(node);
            }
        }
    }

    /// Returns the request that corresponds to a sample of another run. Nodes may have other roles in
    /// this run, so the counterpart of a node is one that fails the request, if there is any.
    pub(super) async fn counterpart(&mut self, sample: &ErrorSample) -> Option<Suspect> {
        let alike = self.requests.iter().enumerate();
        let alike = alike.filter(|(_, it)| it.operation == sample.operation);
        let (request, _) = alike.max_by_key(|(_, it)| it.key == sample.key)?;
        let Some(own) = sample.node else {
            return Some(self.suspect(request, None));
        };
        let mut nodes = self.nodes.clone();
        nodes.dyn_sort_by_key(|node| *node != own);
        for &node in &nodes {
            // One error may be chance, and would hide a node that always rejects the request.
            if self.attempt(request, node).await.is_err()
                && self.attempt(request, node).await.is_err()
            {
                return Some(self.suspect(request, Some(node)));
            }
        }
        Some(self.suspect(request, Some(nodes[0])))
    }
}
