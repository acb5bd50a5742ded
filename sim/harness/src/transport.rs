//! Runs the user's client in a task of its own, and passes operations to that task.
//!
//! A separate task is needed because the client may require a tokio runtime, and the simulator code
//! that issues the operations does not run on one.

use crate::sender::{ClientConfig, ClientFactory};
use squall_env::Env;
use squall_history::{Op, Outcome};
use squall_host::await_on_machine;
use squall_run::{BoxFuture, Client, ClientContext, RealContext, Schema, SimEnv, Transport};
use tokio::sync::{mpsc, oneshot};

pub(crate) struct RustTransport {
    pub(crate) clients: ClientFactory,
    pub(crate) uses_env: bool,
    pub(crate) schema: Option<Schema>,
}

impl RustTransport {
    /// Returns a handle, and the task that executes its operations. The caller must spawn the task.
    fn start(&self, config: ClientConfig, is_real: bool) -> (Handle, BoxFuture<'static, ()>) {
        let (requests, mut received) = mpsc::unbounded_channel();
        let (handle, create) = (Handle { requests, is_real }, self.clients.clone());
        let task = async move {
            // The user's clients are created inside the task, where they can use its runtime.
            let mut client = create(config);
            while let Some((op, reply)) = await_on_machine(received.recv()).await {
                let outcome = client.call(&op).await;
                await_on_machine(async { drop(reply.send(outcome)) }).await;
            }
        };
        (handle, Box::pin(task))
    }
}

impl Transport for RustTransport {
    fn client(&self, client: ClientContext) -> Box<dyn Client> {
        let config = ClientConfig {
            uses_env: self.uses_env,
            router: (&client).into(),
            nodes: client.members.into_values().collect(),
            sink: client.sink,
        };
        let (handle, task) = self.start(config, false);
        if self.uses_env {
            drop(SimEnv::spawn(task))
        } else {
            squall_host::spawn(task)
        }
        Box::new(handle)
    }

    fn connect(&self, client: RealContext) -> Option<Box<dyn Client>> {
        if self.uses_env {
            return None;
        }
        let config = ClientConfig {
            uses_env: false,
            router: (&client).into(),
            nodes: client.endpoints,
            sink: client.sink,
        };
        let (handle, task) = self.start(config, true);
        #[allow(clippy::disallowed_methods, reason = "this client runs in real time")]
        drop(tokio::spawn(task));
        Some(Box::new(handle))
    }

    fn schema(&self) -> Option<Schema> {
        self.schema.clone()
    }

    fn runs_user_code(&self) -> bool {
        true
    }
}

/// The handle through which the simulator sends operations to a client task.
struct Handle {
    requests: mpsc::UnboundedSender<(Op, oneshot::Sender<Outcome>)>,
    /// True for a client of a real cluster, whose task exits early only if the user's code panics.
    is_real: bool,
}

impl Client for Handle {
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        let (reply, outcome) = oneshot::channel();
        // If the task has exited, `reply` is dropped, which the receiver reports.
        drop(self.requests.send((op.clone(), reply)));
        Box::pin(async move {
            outcome.await.unwrap_or_else(|_| {
                assert!(!self.is_real, "the client's code panicked");
                Outcome::Info("the client's task has exited".to_string())
            })
        })
    }
}
