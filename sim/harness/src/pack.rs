//! Composes the [`System`] of a [`Harness`].

use crate::{
    harness::Harness,
    leak::leak,
    operation::{Operation, Response},
    service::{ServiceNodes, Sites},
    shared_memory::isolated,
    suite::CustomSuite,
    transport::RustTransport,
};
use squall_run::{Nodes, Pack, System};
use std::{process::ExitCode, sync::Arc};

impl<O: Operation, A: Response> Harness<O, A> {
    /// Converts the harness to a [`Pack`], for use with `squall::main` or the engine. This lets one
    /// program test several systems. It should call
    /// [`hide_environment`](squall_host::hide_environment) first, as [`main`](Self::main) does.
    ///
    /// # Panics
    /// Panics if the harness has no service, client or workload, or if the description of its binary
    /// has errors.
    pub fn pack(self) -> Arc<dyn Pack> {
        self.try_pack().unwrap_or_else(|error| panic!("{error}"))
    }

    /// Like [`pack`](Self::pack), but returns the errors in the description of a binary.
    fn try_pack(mut self) -> Result<Arc<dyn Pack>, String> {
        let nodes = self.take_nodes()?;
        let transport = Arc::new(RustTransport {
            clients: self
                .clients
                .expect("a harness needs a client: `.client(|addr| ..)`"),
            uses_env: self.use_env,
            schema: self.schema,
        });
        assert!(
            self.suite.is_none() || (self.workloads.is_empty() && self.probe.is_none()),
            "a generic harness cannot have a `workload` or a `probe`"
        );
        let suite = self
            .suite
            .unwrap_or_else(|| Arc::new(CustomSuite::new::<A>(self.workloads, self.probe)));
        for name in self.checkers.iter().map(|checker| checker.name) {
            let is_new = suite.checkers().iter().all(|known| known.name != name);
            assert!(is_new, "a generic harness already has the checker `{name}`");
        }
        let checkers = suite.checkers().iter().chain(&self.checkers);
        let name = leak(&self.name);
        squall_report::declare_own_system(name);
        let mut system = System::new(name, &self.about, nodes, suite, transport);
        for change in self.profile {
            change(system.profile_mut());
        }
        Ok(Arc::new(
            system.with_checkers(checkers.map(isolated).collect()),
        ))
    }

    fn take_nodes(&mut self) -> Result<Arc<dyn Nodes>, String> {
        #[cfg(feature = "binary")]
        if let Some(service) = self.binary.take() {
            assert!(
                self.boot.is_none() && self.bugs.is_empty() && !self.has_leaders,
                "a harness with a `binary` cannot have a `service`, a `bug` or `has_leaders`"
            );
            let nodes = service.nodes(leak(&self.name));
            return Ok(Arc::new(nodes.map_err(|error| error.to_string())?));
        }
        let boot = self.boot.take();
        Ok(Arc::new(ServiceNodes {
            boot: boot.expect("a harness needs a service: `.service(|node| async move { .. })`"),
            uses_env: self.use_env,
            has_leaders: self.has_leaders,
            sites: Sites::collect(&self.bugs),
        }))
    }

    /// Runs Squall's command line for this service, and returns the exit code.
    ///
    /// See [`Harness`] for an example.
    ///
    /// # Panics
    /// Panics if the harness has no service, client or workload.
    pub fn main(self) -> ExitCode {
        // Lets `harness ... | head` exit quietly when the pipe closes.
        sigpipe::reset();
        squall_host::hide_environment();
        match self.try_pack() {
            Ok(pack) => squall_commands::main(vec![pack]),
            Err(error) => {
                eprintln!("{error}");
                squall_commands::Exit::Usage.into()
            }
        }
    }
}
