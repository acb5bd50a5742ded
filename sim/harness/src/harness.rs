//! The [`Harness`] builder.

use crate::{
    client::{CallError, CallFuture, Client, FnClient},
    leak::leak,
    node::Node,
    operation::{OpPayload, Operation, Payloads, Response, ResponsePayload},
    sender::{self, ClientFactory},
    service::ServiceFn,
    workload::Generator,
};
use squall_history::{CompletedOp, OpEnd, SeededStream as Rng, View};
use squall_judge::{Checker, Verdict, check_linearizable_with};
use squall_linear::{Model, OpKind};
use squall_run::{NamedItem, Profile, Schema, Suite};
use std::{
    collections::BTreeMap,
    fmt::{Debug, Display},
    future::Future,
    hash::Hash,
    marker::PhantomData,
    net::SocketAddr,
    sync::Arc,
};

/// A change to the profile that the nodes state.
type ProfileChange = Box<dyn FnOnce(&mut Profile) + Send + Sync>;

/// A service under test, together with its client, workloads and checkers.
///
/// `O` is the type of operations and `A` the type of responses. A harness needs a
/// [service](Self::service), a [client](Self::client_fn) and a [workload](Self::workload). Finish
/// it with [`test`](Self::test) in a test function, or with [`main`](Self::main) to get a program
/// with all of `squall`'s commands. For a key-value store, start from [`Harness::kv`], and for
/// sets, queues or locks from [`Harness::generic`].
///
/// ```no_run
/// # use squall_harness as squall;
/// use serde::{Deserialize, Serialize};
/// use squall::{Harness, Operation};
///
/// #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
/// enum Op {
///     Increment,
///     Read,
/// }
///
/// impl Operation for Op {
///     fn is_read(&self) -> bool {
///         *self == Op::Read
///     }
/// }
///
/// /// Both operations respond with the counter's new value.
/// fn counter(count: &u64, op: &Op, response: Option<&u64>) -> Option<u64> {
///     let next = count + u64::from(*op == Op::Increment);
///     response.is_none_or(|value| *value == next).then_some(next)
/// }
///
/// fn main() -> std::process::ExitCode {
///     Harness::new("counter")
///         .service(|node| serve(node.addr()))
///         .client_fn(call)
///         .workload("mixed", "increments and reads", |rng| {
///             if rng.ratio(1, 2) { Op::Increment } else { Op::Read }
///         })
///         .specification(0, counter)
///         .main()
/// }
/// # async fn serve(_: std::net::SocketAddr) -> std::io::Result<()> { Ok(()) }
/// # async fn call(_: std::net::SocketAddr, _: Op) -> Result<u64, squall::CallError> { Ok(0) }
/// ```
pub struct Harness<O: Operation, A: Response> {
    pub(crate) name: String,
    pub(crate) about: String,
    pub(crate) has_leaders: bool,
    pub(crate) use_env: bool,
    pub(crate) boot: Option<Box<ServiceFn>>,
    #[cfg(feature = "binary")]
    pub(crate) binary: Option<crate::binary::BinaryService>,
    pub(crate) clients: Option<ClientFactory>,
    pub(crate) payloads: &'static Payloads<O, A>,
    /// The ready-made suite, if the harness has no workloads of its own.
    pub(crate) suite: Option<Arc<dyn Suite>>,
    pub(crate) workloads: Vec<Generator<O>>,
    pub(crate) checkers: Vec<Checker>,
    pub(crate) bugs: Vec<NamedItem>,
    pub(crate) profile: Vec<ProfileChange>,
    pub(crate) probe: Option<O>,
    pub(crate) schema: Option<Schema>,
}

impl<O: Operation, A: Response> Harness<O, A> {
    /// Creates a harness for the service called `name`, which scenarios select with `system: NAME`.
    /// The name may contain letters, digits and dashes.
    pub fn new(name: &str) -> Harness<O, A> {
        Harness {
            name: name.to_string(),
            about: "a custom service".to_string(),
            has_leaders: false,
            use_env: false,
            boot: None,
            #[cfg(feature = "binary")]
            binary: None,
            clients: None,
            payloads: &Payloads::CUSTOM,
            suite: None,
            workloads: vec![],
            checkers: vec![],
            bugs: vec![],
            profile: vec![],
            probe: None,
            schema: None,
        }
    }

    /// Sets the one-line description that `list systems` prints.
    pub fn about(mut self, about: &str) -> Self {
        self.about = about.to_string();
        self
    }

    /// Sets the function that runs the service. It is called each time a node boots, on a new tokio
    /// runtime.
    ///
    /// The node's process exits when the future completes. `Err` is a fatal exit, and `Ok` is a
    /// violation unless a signal or a disk fault preceded it.
    pub fn service<F, E: Display>(
        mut self,
        service: impl Fn(Node) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
    {
        self.boot = Some(Box::new(move |node| {
            let task = service(node);
            Box::pin(async move { task.await.map_err(|e| e.to_string()) })
        }));
        self
    }

    /// Runs an unmodified Linux program as the service, in place of [`service`](Self::service).
    /// Clients, workloads and the model stay in Rust. This needs the feature `binary`.
    ///
    /// ```no_run
    /// # use squall_harness as squall;
    /// use squall::{Binary, Harness, Scenario};
    ///
    /// let server = Binary::new("target/release/my-store")
    ///     .args(["--listen={ip}:{client_port}", "--data={data_dir}", "--peers={peers}"])
    ///     .leader("became the leader");
    /// Harness::kv("my-store")
    ///     .binary(server) // or `Binary::system_file("system.yaml")`
    ///     .client_fn(my_client)
    ///     .test(Scenario::file("scenarios/faults.yaml"));
    /// # async fn my_client(_: std::net::SocketAddr, _: squall::kv::Op) -> Result<squall::kv::Reply, squall::CallError> { Ok(squall::kv::Reply::Done) }
    /// ```
    ///
    /// Errors in the description are reported by [`test`](Self::test) or [`main`](Self::main).
    #[cfg(feature = "binary")]
    pub fn binary(mut self, service: impl Into<crate::binary::BinaryService>) -> Self {
        self.binary = Some(service.into());
        self
    }

    /// Runs the service and its clients directly on [`SimEnv`](squall_run::SimEnv), for code that
    /// is written against the traits of `squall-env` instead of tokio.
    ///
    /// There is then no tokio runtime, and the `record` command is not available.
    pub fn use_env(mut self) -> Self {
        self.use_env = true;
        self
    }

    /// Declares a planted bug: a deliberate defect that a scenario can enable by name. A service
    /// that runs with [`use_env`](Self::use_env) checks whether the bug is enabled with
    /// `E::bug(Bug(NAME))`. Bugs named by [`bug!`](squall_host::bug) are declared automatically.
    pub fn bug(mut self, name: &str, about: &str) -> Self {
        self.bugs.push(NamedItem {
            name: leak(name),
            about: leak(about),
        });
        self
    }

    /// Sets the protobuf descriptors with which `replay --trace` names the fields of gRPC messages.
    ///
    /// # Panics
    /// Panics unless `descriptors` is an encoded `FileDescriptorSet`, such as tonic-build writes to
    /// `file_descriptor_set_path`.
    pub fn descriptors(mut self, descriptors: &[u8]) -> Self {
        self.schema = Some(Schema::new(descriptors, &[]).unwrap_or_else(|e| {
            panic!("the argument of `descriptors` is not a valid FileDescriptorSet: {e}")
        }));
        self
    }

    /// Sets the function that creates a [`Client`] for the node at an address.
    ///
    /// Each simulated client holds one `Client` value for each node, and moves to the next node
    /// after an error and every 32 operations. Client code can use the same parts of tokio, tonic
    /// and std as the service.
    pub fn client<C: Client<Op = O, Answer = A>>(
        mut self,
        client: impl Fn(SocketAddr) -> C + Send + Sync + 'static,
    ) -> Self {
        self.clients = Some(sender::factory(client, self.payloads));
        self
    }

    /// Sets a stateless client: a function that sends one operation to the node at an address.
    pub fn client_fn<F>(self, call: impl Fn(SocketAddr, O) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<A, CallError>> + Send + 'static,
    {
        let call = Arc::new(move |node, op| -> CallFuture<A> { Box::pin(call(node, op)) });
        self.client(move |node| FnClient {
            node,
            call: call.clone(),
        })
    }

    /// Adds a workload, whose clients call `generate` for each operation. A scenario selects it
    /// with `workloads: [NAME: { clients: 4 }]`.
    pub fn workload(
        mut self,
        name: &str,
        about: &str,
        generate: impl Fn(&mut Rng) -> O + Send + Sync + 'static,
    ) -> Self {
        self.workloads.push(Generator::new(name, about, generate));
        self
    }

    /// Sets the operation that clients send after the faults to check that the service has
    /// recovered. The default is the first read that a workload generates.
    pub fn probe(mut self, probe: O) -> Self {
        self.probe = Some(probe);
        self
    }

    /// Declares that nodes call [`Node::report_leader`], so that faults can target the leader.
    pub fn has_leaders(mut self) -> Self {
        self.has_leaders = true;
        self
    }

    /// Adds the `linearizable` checker, which requires that the responses could have come from
    /// `model` executing each operation at some instant between its invocation and its response.
    /// Each [object](Operation::object) has its own state.
    pub fn model<M: Model<Input = O, Output = A> + Send + Sync + 'static>(self, model: M) -> Self {
        let Payloads {
            request, response, ..
        } = *self.payloads;
        let check = move |ops: &[&CompletedOp]| {
            let mut objects: BTreeMap<Option<String>, Vec<&CompletedOp>> = BTreeMap::new();
            for &op in ops {
                let object = request(&op.ask).and_then(O::object);
                objects.entry(object).or_default().push(op);
            }
            let mut worst = Verdict::Valid;
            for ops in objects.into_values() {
                let input = |op: &squall_history::Op| request(op).cloned();
                let response = |output: &squall_history::Output| response(output).cloned();
                let verdict = check_linearizable_with(&ops, &model, input, response);
                if verdict.kind() > worst.kind() {
                    worst = verdict;
                }
                if matches!(worst, Verdict::Invalid(_)) {
                    break;
                }
            }
            worst
        };
        self.checker(
            "linearizable",
            "the operations on each object are linearizable with respect to the model",
            true,
            check,
        )
    }

    /// Adds the `linearizable` checker, as [`model`](Self::model) does, for a model that consists
    /// of the state `initial` and the transition function `step`.
    ///
    /// `step` receives a state, an operation and its response, which is `None` if the outcome is
    /// unknown. It returns the state after the operation, or `None` if the response is impossible
    /// in the given state. A [read](Operation::is_read) must leave the state unchanged.
    pub fn specification<S: Clone + Eq + Hash + Debug + Send + Sync + 'static>(
        self,
        initial: S,
        step: impl Fn(&S, &O, Option<&A>) -> Option<S> + Send + Sync + 'static,
    ) -> Self {
        self.model(Specification {
            initial,
            step,
            types: PhantomData,
        })
    }

    /// Adds a custom checker, which receives all operations at the end of a run.
    pub fn check(
        self,
        name: &str,
        about: &str,
        check: impl Fn(&[CompletedOp<O, A>]) -> Verdict + Send + Sync + 'static,
    ) -> Self {
        let payloads = self.payloads;
        self.checker(name, about, false, move |ops| {
            let typed = |op: &CompletedOp| {
                let end = match &op.end {
                    OpEnd::Ok(at, output) => OpEnd::Ok(*at, (payloads.response)(output)?.clone()),
                    OpEnd::Fail(at) => OpEnd::Fail(*at),
                    OpEnd::Open => OpEnd::Open,
                };
                let CompletedOp {
                    id,
                    client,
                    invoked,
                    invoked_at,
                    ended_at,
                    position,
                    ..
                } = *op;
                let request = (payloads.request)(&op.ask)?.clone();
                Some(CompletedOp {
                    id,
                    client,
                    ask: request,
                    invoked,
                    invoked_at,
                    ended_at,
                    end,
                    position,
                })
            };
            match ops.iter().copied().map(typed).collect::<Option<Vec<_>>>() {
                Some(ops) => check(&ops),
                None => Verdict::Unknown(
                    "the history contains operations of another service".to_string(),
                ),
            }
        })
    }

    fn checker(
        mut self,
        name: &str,
        about: &str,
        prefix: bool,
        check: impl Fn(&[&CompletedOp]) -> Verdict + Send + Sync + 'static,
    ) -> Self {
        let request = self.payloads.request;
        let applies = move |view: &View<'_>| view.requests().any(|op| request(op).is_some());
        let check = move |view: &View<'_>| check(&Vec::from_iter(view.ops()));
        self.checkers.push(Checker {
            name: leak(name),
            about: leak(about),
            client_side: true,
            prefix,
            applies: Box::leak(Box::new(applies)),
            check: Box::leak(Box::new(check)),
        });
        self
    }
}

/// A model made of an initial state and a step function.
struct Specification<S, F, O, A> {
    initial: S,
    step: F,
    types: PhantomData<fn(O) -> A>,
}

impl<S, F, O, A> Model for Specification<S, F, O, A>
where
    S: Clone + Eq + Hash + Debug,
    F: Fn(&S, &O, Option<&A>) -> Option<S>,
    O: Operation,
    A: Response,
{
    type State = S;
    type Input = O;
    type Output = A;

    fn init(&self) -> S {
        self.initial.clone()
    }

    fn step(&self, state: &S, op: &O, response: Option<&A>) -> Option<S> {
        (self.step)(state, op, response)
    }

    fn op_kind(&self, op: &O, _answer: Option<&A>) -> OpKind {
        if op.is_read() {
            OpKind::Observes
        } else {
            OpKind::Changes
        }
    }

    fn show_state(&self, state: &S) -> String {
        format!("{state:?}")
    }

    fn show_call(&self, op: &O, response: Option<&A>) -> String {
        let response = response.map_or(String::new(), |response| {
            format!(": {}", ResponsePayload(response.clone()))
        });
        format!("{}{response}", OpPayload(op.clone()))
    }
}
