//! Keeps a client in step with the deployment, by replacing it when addresses or members change.

use crate::{
    clients::client_program::ClientProgram,
    pack::{BoxFuture, Client},
};
use squall_history::{Op, Outcome};
use squall_machine::SimNet;

/// A client that is created again before its first operation after each such change.
pub(crate) struct Following {
    client: Box<dyn Client>,
    create: Box<dyn Fn() -> Box<dyn Client> + Send>,
    net: SimNet,
    /// The version of the machine's directory with which `client` was created.
    version: u32,
}

impl Following {
    /// Wraps `client`, which `create` has just returned in the current process.
    pub(crate) fn new(
        client: Box<dyn Client>,
        create: impl Fn() -> Box<dyn Client> + Send + 'static,
    ) -> Following {
        let net = SimNet::current();
        Following {
            client,
            create: Box::new(create),
            version: net.directory_version(),
            net,
        }
    }

    /// Returns the client for the present addresses and members.
    fn current(&mut self) -> &mut dyn Client {
        let version = self.net.directory_version();
        if std::mem::replace(&mut self.version, version) != version {
            self.client.close();
            self.client = (self.create)();
        }
        &mut *self.client
    }
}

impl Client for Following {
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        self.current().call(op)
    }

    fn close(&mut self) {
        self.client.close();
    }

    fn program(&mut self) -> Option<&mut dyn ClientProgram> {
        self.current().program()
    }
}
